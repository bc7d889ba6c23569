/**
 * Records the answers of Traefik to the requests in `cases.ts`: `npm run record:traefik -- PATH_OF_TRAEFIK`. Traefik reads
 * the labels from a mock of Docker's API, and all traffic stays on loopback.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type RequestListener } from 'node:http';
import { until } from '@berth/testing';
import { ProxyLab } from '../support/node-agent/proxy-lab.ts';
import { cases, containerPorts, labelsOf } from './cases.ts';
import { answersFile, answersOf, containerServer, send } from './exchange.ts';

const containers = Object.entries(containerPorts).map(([name, port]) => ({
  Id: name,
  Name: `/${name}`,
  State: { Running: true, Status: 'running' },
  Config: { Labels: labelsOf(name) },
  HostConfig: { NetworkMode: 'bridge' },
  NetworkSettings: { Ports: { [`${port}/tcp`]: null }, Networks: { bridge: { IPAddress: '127.0.0.1' } } },
}));

const docker: RequestListener = ({ url = '' }, response) => {
  const list = url.includes('/containers/json') ? containers.map(({ Id }) => ({ Id })) : undefined;
  const body = list ?? containers.find(({ Id }) => url.includes(`/containers/${Id}/`)) ?? { ApiVersion: '1.44' };
  response.writeHead(200, { 'content-type': 'application/json', 'api-version': '1.44' }).end(JSON.stringify(body));
};

await using stack = new AsyncDisposableStack();
const lab = stack.use(await ProxyLab.open());
const certificate = await lab.certificate('example.test');
for (const [name, port] of Object.entries(containerPorts))
  await once(stack.use(containerServer(name, certificate)).listen(port, '127.0.0.1'), 'listening');
const flags = [
  '--global.checkNewVersion=false',
  '--global.sendAnonymousUsage=false',
  `--providers.docker.endpoint=tcp://127.0.0.1:${await lab.listen(createServer(docker))}`,
  '--providers.docker.watch=false',
  `--entryPoints.web.address=127.0.0.1:${lab.httpPort}`,
  `--entryPoints.websecure.address=127.0.0.1:${lab.tlsPort}`,
  '--serversTransport.insecureSkipVerify=true',
];
const traefik = spawn(process.argv[2] ?? 'traefik', flags, { stdio: 'inherit', env: { PATH: process.env['PATH'] } });
stack.defer(() => void traefik.kill('SIGKILL'));
await until(async () => (await send(lab, 'plain', { line: 'https:/' }).catch(() => undefined))?.status === 200);
const answers: object[] = [];
for (const name of Object.keys(cases)) answers.push(...(await answersOf(lab, name)));
await writeFile(
  answersFile,
  answers.map((answer) => `${JSON.stringify(answer)}\n`),
);
