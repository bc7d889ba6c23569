// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { Pod } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { cleanup } from '../../src/cleanup.ts';
import { IdentityFiles } from '../../src/identity/node-identity.ts';
import { EngineNode, machine, untilTerminated } from '../support/engine-node.ts';
import { claimNetworkBlock } from '../support/network-block.ts';
import { withOtherMachine } from '../support/other-machine.ts';
import { ask, runInNetwork, whoPath, whoServer } from '../support/pod-program.ts';
import { identityFor } from '../support/scripted-server.ts';

let node: EngineNode;
let server: Pod;
let second: Pod;
let client: Pod;
let version = 1;

beforeAll(async () => {
  node = await EngineNode.open();
  node.server.synced();
  const probe = { readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 } };
  [server, second, client] = await Promise.all([
    node.run(node.pod('server', { command: whoServer, ...probe })),
    node.run(node.pod('second', { command: whoServer, ...probe })),
    node.run(node.pod('client', { command: untilTerminated() })),
  ]);
});
afterAll(() => node[Symbol.asyncDispose]());

function ipOf(pod: Pod): string {
  return node.server.statusOf(pod.metadata.name ?? '')?.podIP ?? '';
}

function endpoint(pod: Pod, port = 8080, more: Partial<agentV1.Endpoint> = {}): agentV1.Endpoint {
  const { name = '' } = pod.metadata;
  return {
    ip: ipOf(pod),
    port,
    ready: true,
    serving: true,
    terminating: false,
    nodeName: node.name,
    hostname: name,
    zone: '',
    forZones: [],
    forNodes: [],
    ...more,
  };
}

function service(change: Partial<agentV1.ServiceEntry>, port: Partial<agentV1.ServicePort> = {}): agentV1.ServiceEntry {
  return {
    namespace: 'default',
    name: 'web',
    clusterIp: node.block.serviceIp(10),
    ports: [{ name: 'http', protocol: 'TCP', port: 80, nodePort: 0, endpoints: [], balancerIps: [], ...port }],
    affinitySeconds: 0,
    externalName: '',
    publishNotReadyAddresses: false,
    externalIps: [],
    sourceRanges: [],
    externalTrafficPolicy: 'Cluster',
    internalTrafficPolicy: 'Cluster',
    ...change,
  };
}

/** Sends a table and waits until the kernel has it. */
async function route(...services: agentV1.ServiceEntry[]): Promise<void> {
  await routeBeside([], ...services);
}

/** As `route`, with other nodes in the cluster. */
async function routeBeside(others: agentV1.NodeRoute[], ...services: agentV1.ServiceEntry[]): Promise<void> {
  version += 1;
  const routes = [{ nodeName: node.name, nodeIp: '127.0.0.1', podCidr: node.podCidr, zone: 'here' }, ...others];
  node.server.table({ version, services, routes });
  await node.server.until('the kernel has the table', () => node.server.networkApplied >= version);
}

const uid = (pod: Pod) => pod.metadata.uid;

test('pods reach each other without NAT, and the host reaches them too', async () => {
  const url = `http://${ipOf(server)}:8080${whoPath}`;
  expect(await runInNetwork(uid(client), ask(url))).toBe(`server ${ipOf(client)}`);
  expect(await runInNetwork(undefined, ask(url))).toMatch(/^server 10\.251\.\d+\.1$/);
});

test('a service spreads over its endpoints and keeps the client’s address', async () => {
  await route(service({}, { endpoints: [endpoint(server), endpoint(second)] }));
  const answers = (await runInNetwork(uid(client), ask(`http://${node.block.serviceIp(10)}${whoPath}`, 40))).split(
    '\n',
  );
  expect(new Set(answers)).toEqual(new Set([`server ${ipOf(client)}`, `second ${ipOf(client)}`]));
});

test('a service with topology hints uses the endpoints of the zone while there are any', async () => {
  const timingsOf = async (...places: agentV1.Endpoint[]): Promise<ReadonlySet<string>> => {
    await route(service({}, { endpoints: places }));
    const answers = await runInNetwork(uid(client), ask(`http://${node.block.serviceIp(10)}${whoPath}`, 20));
    return new Set(answers.split('\n').map((line) => line.split(' ')[0] ?? ''));
  };
  const far = endpoint(second, 8080, { forZones: ['elsewhere'] });
  expect(await timingsOf(endpoint(server, 8080, { forZones: ['here'] }), far)).toEqual(new Set(['server']));
  expect(await timingsOf(far)).toEqual(new Set(['second']));
});

test('a host process reaches a service', async () => {
  await route(service({}, { endpoints: [endpoint(server)] }));
  expect(await runInNetwork(undefined, ask(`http://${node.block.serviceIp(10)}${whoPath}`))).toMatch(/^server /);
});

test('a pod reaches itself through its service', async () => {
  await route(service({}, { endpoints: [endpoint(server)] }));
  expect(await runInNetwork(uid(server), ask(`http://${node.block.serviceIp(10)}${whoPath}`))).toMatch(
    /^server 10\.251\.\d+\.1$/,
  );
});

test('a node port is served on every host address, including loopback, and for pods', async () => {
  await route(service({}, { nodePort: node.block.port(0), endpoints: [endpoint(server)] }));
  const bridge = ipOf(server).replace(/\d+$/, '1');
  const outer = Object.values(networkInterfaces())
    .flatMap((each) => each ?? [])
    .find(({ family, internal }) => family === 'IPv4' && !internal);
  for (const address of ['127.0.0.1', bridge, outer?.address ?? bridge]) {
    expect(await runInNetwork(undefined, ask(`http://${address}:${node.block.port(0)}${whoPath}`)), address).toMatch(
      /^server /,
    );
  }
  expect(await runInNetwork(uid(client), ask(`http://${bridge}:${node.block.port(0)}${whoPath}`))).toBe(
    `server ${ipOf(client)}`,
  );
});

test('even a hostile pod cannot reach listeners on the loopback address of the host', async () => {
  const hostile = await node.run(node.pod('hostile', { command: untilTerminated() }));
  const listener = createServer((socket) => socket.end('secret'));
  await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
  const { port } = listener.address() as AddressInfo;
  // The pod drops its own loopback address and routes that traffic to the host.
  const attack = `
    import { execSync } from 'node:child_process';
    import { connect } from 'node:net';
    execSync('echo 1 > /proc/sys/net/ipv4/conf/all/route_localnet; ip addr del 127.0.0.1/8 dev lo; ip route add 127.0.0.1/32 via ${ipOf(hostile).replace(/\d+$/, '1')} dev eth0');
    const socket = connect({ host: '127.0.0.1', port: ${port}, timeout: 1000 });
    const say = (text) => { console.log(text); process.exit(); };
    socket.on('data', (text) => say(String(text))).on('timeout', () => say('nothing')).on('error', () => say('nothing'));`;
  expect(await runInNetwork(uid(hostile), attack)).toBe('nothing');
  listener.close();
  await node.delete(hostile);
});

test('a service without endpoints, or an unknown service port, rejects connections from pods and the host at once', async () => {
  await route(service({}));
  expect(await runInNetwork(uid(client), ask(`http://${node.block.serviceIp(10)}${whoPath}`))).toBe('ECONNREFUSED');
  expect(await runInNetwork(undefined, ask(`http://${node.block.serviceIp(10)}${whoPath}`))).toBe('ECONNREFUSED');
  expect(await runInNetwork(uid(client), ask(`http://${node.block.serviceIp(10)}:81${whoPath}`))).toBe('ECONNREFUSED');
});

test('a terminating endpoint is used only when no other is ready', async () => {
  const ending = { ready: false, serving: true, terminating: true };
  await route(service({}, { endpoints: [endpoint(server, 8080, ending), endpoint(second)] }));
  const answers = await runInNetwork(uid(client), ask(`http://${node.block.serviceIp(10)}${whoPath}`, 10));
  expect(new Set(answers.split('\n'))).toEqual(new Set([`second ${ipOf(client)}`]));
  await route(service({}, { endpoints: [endpoint(server, 8080, ending)] }));
  expect(await runInNetwork(uid(client), ask(`http://${node.block.serviceIp(10)}${whoPath}`))).toBe(
    `server ${ipOf(client)}`,
  );
});

test('with ClientIP affinity a client keeps its endpoint, even when the service changes', async () => {
  await route(service({ affinitySeconds: 600 }, { endpoints: [endpoint(server), endpoint(second)] }));
  const first = new Set(
    (await runInNetwork(uid(client), ask(`http://${node.block.serviceIp(10)}${whoPath}`, 10))).split('\n'),
  );
  expect(first.size).toBe(1);
  await route(
    service({ affinitySeconds: 600 }, { endpoints: [endpoint(server), endpoint(second), endpoint(second, 8081)] }),
  );
  const after = new Set(
    (await runInNetwork(uid(client), ask(`http://${node.block.serviceIp(10)}${whoPath}`, 5))).split('\n'),
  );
  expect(after).toEqual(first);
});

test('an external address and a local-only policy are honoured', async () => {
  await route(
    service(
      { externalIps: [node.block.externalIp(0)], internalTrafficPolicy: 'Local', externalTrafficPolicy: 'Local' },
      { nodePort: node.block.port(1), endpoints: [endpoint(server)] },
    ),
  );
  for (const url of [`http://${node.block.serviceIp(10)}`, `http://${node.block.externalIp(0)}`]) {
    expect(await runInNetwork(uid(client), ask(`${url}${whoPath}`)), url).toBe(`server ${ipOf(client)}`);
  }
  expect(await runInNetwork(undefined, ask(`http://127.0.0.1:${node.block.port(1)}${whoPath}`))).toMatch(/^server /);
});

test('a load balancer is served at the node address, except where a host process listens', async () => {
  const listener = createServer((socket) => socket.end('HTTP/1.0 200 OK\r\n\r\nthe machine itself'));
  await new Promise<void>((resolve) => listener.listen(0, resolve));
  const { port: taken } = listener.address() as AddressInfo;
  try {
    const balanced = (name: string, number: number, port: number) =>
      service(
        { name, clusterIp: node.block.serviceIp(number) },
        { port, balancerIps: ['127.0.0.1'], endpoints: [endpoint(server)] },
      );
    await route(balanced('free', 10, node.block.port(3)), balanced('taken', 11, taken));
    expect(await runInNetwork(undefined, ask(`http://127.0.0.1:${node.block.port(3)}${whoPath}`))).toMatch(/^server /);
    expect(await runInNetwork(undefined, ask(`http://127.0.0.1:${taken}/`))).toBe('the machine itself');
  } finally {
    listener.close();
  }
});

test('a node port at 127.0.0.1 can be served by a pod on another host', async () => {
  const program = `require('node:http').createServer((_, answer) => answer.end('far')).listen(8080, () => console.log('up'))`;
  await withOtherMachine(node.block, program, async (ip) => {
    const far = { ...endpoint(server), ip, nodeName: 'far', hostname: 'far' };
    const others = [{ nodeName: 'far', nodeIp: ip, podCidr: node.block.remoteCidr, zone: '' }];
    await routeBeside(others, service({}, { nodePort: node.block.port(4), endpoints: [far] }));
    // The removal of another cluster from this machine must not close it.
    const [nodeName, dataDir] = [`other-${node.name}`, `${node.directory}/other`];
    await new IdentityFiles(dataDir).save(identityFor(node.ca, nodeName, nodeName, [], await claimNetworkBlock()));
    const record = JSON.parse(await readFile(`${node.dataDir}/node.json`, 'utf8'));
    const own = { nodeName, clusterId: nodeName, runtimeDir: `${dataDir}/run` };
    await writeFile(`${dataDir}/node.json`, JSON.stringify({ ...record, ...own }));
    await cleanup({ nodeName, dataDir });
    expect(await runInNetwork(undefined, ask(`http://127.0.0.1:${node.block.port(4)}/`))).toBe('far');
  });
});

/** The UDP flows that the kernel has seen, one a line. */
const udpFlows = (...filter: readonly string[]): string => machine('conntrack', '-L', '-p', 'udp', ...filter);

test('a UDP flow follows its endpoint when it moves, although the client keeps sending', async () => {
  const echo = (name: string) => `
    import { createSocket } from 'node:dgram';
    const socket = createSocket('udp4');
    socket.on('message', (message, from) => {
      socket.send('${name}', from.port, from.address);
      if (String(message) === 'end') setTimeout(() => process.exit(), 50);
    });
    socket.bind(9000);`;
  const echoes = [runInNetwork(uid(server), echo('server')), runInNetwork(uid(second), echo('second'))];
  const udp = (pod: Pod) =>
    service(
      { name: 'udp', clusterIp: node.block.serviceIp(11) },
      { protocol: 'UDP', port: 53, endpoints: [endpoint(pod, 9000)] },
    );
  await route(udp(server));
  // One socket, so one flow for the kernel.
  const talk = runInNetwork(
    uid(client),
    `import { createSocket } from 'node:dgram';
     const socket = createSocket('udp4');
     socket.bind(45454);
     const heard = [];
     socket.on('message', (message) => {
       const name = String(message);
       if (heard.at(-1) !== name) { heard.push(name); console.log(name); }
       if (name === 'second') process.exit();
     });
     setInterval(() => socket.send('x', 53, '${node.block.serviceIp(11)}'), 20);`,
  );
  const toServer = ['--reply-src', ipOf(server), '--reply-port-src', '9000', '--orig-dst', node.block.serviceIp(11)];
  // The flow is there with the first datagram, whether the program listens by then or not.
  await expect.poll(() => udpFlows(...toServer)).toMatch(/^udp (?!.*UNREPLIED)/m);
  await route(udp(second));
  expect((await talk).split('\n')).toEqual(['server', 'second']);
  for (const pod of [server, second])
    await runInNetwork(
      undefined,
      `
    import { createSocket } from 'node:dgram';
    createSocket('udp4').send('end', 9000, '${ipOf(pod)}', () => process.exit());`,
    );
  await Promise.all(echoes);
});

test('a UDP client that started before the first endpoint reaches it through the node port', async () => {
  const ports = { protocol: 'UDP', port: 53, nodePort: node.block.port(5) };
  const udp = { name: 'late', clusterIp: node.block.serviceIp(13) };
  await route(service(udp, ports));
  const gateway = ipOf(server).replace(/\d+$/, '1');
  const echo = runInNetwork(
    uid(server),
    `import { createSocket } from 'node:dgram';
     const socket = createSocket('udp4');
     socket.on('message', (_, from) => socket.send('server', from.port, from.address, () => process.exit()));
     socket.bind(9001);`,
  );
  const talk = runInNetwork(
    uid(client),
    `import { createSocket } from 'node:dgram';
     const socket = createSocket('udp4');
     socket.bind(45455);
     socket.on('error', () => undefined);
     socket.on('message', (message) => { console.log(String(message)); process.exit(); });
     setInterval(() => socket.send('x', ${node.block.port(5)}, '${gateway}'), 20);`,
  );
  await expect.poll(() => udpFlows('--orig-src', ipOf(client), '--sport', '45455')).toContain('udp');
  await route(service(udp, { ...ports, endpoints: [endpoint(server, 9001)] }));
  expect(await talk).toBe('server');
  await echo;
});

test('DNS: services, ports, pods behind headless services, aliases and unknown names', async () => {
  await route(
    service({}, { endpoints: [endpoint(server)] }),
    service({ name: 'bare', clusterIp: '' }, { endpoints: [endpoint(server), endpoint(second)] }),
    service({ name: 'alias', clusterIp: '', externalName: 'web.default.svc.cluster.local', ports: [] }),
  );
  const lookUp = `
    import { Resolver } from 'node:dns/promises';
    const resolver = new Resolver({ timeout: 20000, tries: 1 });
    resolver.setServers(['${ipOf(client).replace(/\d+$/, '1')}']);
    const show = (look) => look.then((found) => console.log(JSON.stringify(found)), (error) => console.log(error.code));
    const zone = 'default.svc.cluster.local';
    await show(resolver.resolve4('web.' + zone));
    await show(resolver.resolve4('bare.' + zone).then((found) => found.sort()));
    await show(resolver.resolve4('second.bare.' + zone));
    await show(resolver.resolveSrv('_http._tcp.web.' + zone).then(([{ name, port }]) => [name, port]));
    await show(resolver.resolve4('alias.' + zone));
    await show(resolver.resolve4('nobody.' + zone));
    await show(resolver.resolve6('web.' + zone));
    await show(resolver.reverse('${node.block.serviceIp(10)}'));`;
  expect((await runInNetwork(uid(client), lookUp)).split('\n')).toEqual([
    `["${node.block.serviceIp(10)}"]`,
    JSON.stringify([ipOf(server), ipOf(second)].sort()),
    JSON.stringify([ipOf(second)]),
    '["web.default.svc.cluster.local",80]',
    `["${node.block.serviceIp(10)}"]`,
    'ENOTFOUND',
    'ENODATA',
    '["web.default.svc.cluster.local"]',
  ]);
  expect(await node.exec('client', ['nslookup', 'web.default.svc.cluster.local'])).toContain(node.block.serviceIp(10));
});

test('a host port is forwarded to its pod and closed when the pod is deleted', async () => {
  const ports = [{ containerPort: 8080, hostPort: node.block.port(2) }];
  const pod = await node.run(
    node.pod('hostport', {
      command: whoServer,
      ports,
      readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 },
    }),
  );
  expect(await runInNetwork(undefined, ask(`http://127.0.0.1:${node.block.port(2)}${whoPath}`))).toMatch(/^hostport /);
  expect(
    await runInNetwork(uid(client), ask(`http://${ipOf(client).replace(/\d+$/, '1')}:${node.block.port(2)}${whoPath}`)),
  ).toBe(`hostport ${ipOf(client)}`);
  await node.delete(pod);
  // The rule is removed concurrently with the pod, and may outlast the report of its deletion.
  await expect
    .poll(() => runInNetwork(undefined, ask(`http://127.0.0.1:${node.block.port(2)}${whoPath}`)))
    .toBe('ECONNREFUSED');
});

test('a process of another user in the host network finds no socket of the agent', async () => {
  const knock = `
    const { readFileSync } = require('node:fs');
    const own = /@?\\S*berth(?!-test)\\S*$/;
    const paths = new Set(readFileSync('/proc/net/unix', 'utf8').split('\\n').map((line) => own.exec(line)?.[0]).filter(Boolean));
    for (const path of paths) require('node:net').connect(path.replace(/^@/, '\\0')).on('connect', () => { console.log(path); process.exit(); }).on('error', () => undefined);`;
  expect(machine('cat', '/proc/net/unix')).toContain('/run/berth/network-');
  expect(execFileSync(process.execPath, ['-e', knock], { encoding: 'utf8', uid: 65_534 })).toBe('');
});

test('agents on one host share one table, and another takes over when its owner stops', async () => {
  await using other = await EngineNode.open({}, { node });
  other.server.synced();
  const table = (at: number, services: agentV1.ServiceEntry[]): agentV1.NetworkTable => ({
    version: at,
    services,
    routes: [node, other].map(({ name, podCidr }) => ({ nodeName: name, nodeIp: '127.0.0.1', podCidr, zone: '' })),
  });
  version += 1;
  const everywhere = service({}, { endpoints: [endpoint(server)] });
  for (const each of [node, other]) each.server.table(table(version, [everywhere]));
  await other.server.until('the follower reports the table', () => other.server.networkApplied === version);
  const guest = await other.run(other.pod('guest', { command: untilTerminated() }));
  expect(await runInNetwork(uid(guest), ask(`http://${node.block.serviceIp(10)}${whoPath}`))).toMatch(/^server /);
  await node.stop();
  version += 1;
  const moved = service({ clusterIp: node.block.serviceIp(12) }, { endpoints: [endpoint(server)] });
  other.server.table(table(version, [moved]));
  await other.server.until('it has taken over', () => other.server.networkApplied === version);
  expect(await runInNetwork(uid(guest), ask(`http://${node.block.serviceIp(12)}${whoPath}`))).toMatch(/^server /);
  expect(await runInNetwork(uid(guest), ask(`http://${node.block.serviceIp(10)}${whoPath}`))).toBe('ECONNREFUSED');
});
