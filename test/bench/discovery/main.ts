import { readFileSync } from 'node:fs';
import { Writable } from 'node:stream';
import { parseAllDocuments } from 'yaml';
import {
  ApiClient,
  freePorts,
  startTestServer,
  temporaryDirectory,
} from '../../support/control-plane/running-server.ts';

const usage = `npm run bench:discovery -- FILE...

Creates the CustomResourceDefinitions in these YAML files on one server. Then it requests each path of the root document,
each OpenAPI document and the list of each resource, and prints the requests with the longest turns of the server's
thread, in CPU time. The exit code is 1 if a turn took more than 100 ms.
`;
const turnMsMax = 100;
const definitionsPath = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const formats = {
  json: 'application/json',
  table: 'application/json;as=Table;v=v1;g=meta.k8s.io',
  aggregated: 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList',
  protobuf: 'application/com.github.proto-openapi.spec.v2@v1.0+protobuf',
};

async function createDefinitions(client: ApiClient, files: readonly string[]): Promise<number> {
  const names = new Set<string>();
  for (const document of files.values().flatMap((file) => parseAllDocuments(readFileSync(file, 'utf8')))) {
    const body = document.toJS();
    if (body?.kind !== 'CustomResourceDefinition' || names.has(body.metadata.name)) continue;
    const created = await client.send(definitionsPath, { method: 'POST', body });
    if (created.status !== 201) throw new Error(created.body.message);
    names.add(body.metadata.name);
    await client.until(
      `${definitionsPath}/${body.metadata.name}`,
      (answer) => answer.body.status?.conditions?.some(({ type }) => type === 'Established') === true,
    );
  }
  return names.size;
}

async function longestTurnMs(work: () => Promise<void>): Promise<number> {
  let [last, longest] = [process.threadCpuUsage(), 0];
  const turn = (): void => {
    const { system, user } = process.threadCpuUsage(last);
    [last, longest] = [process.threadCpuUsage(), Math.max(longest, (system + user) / 1000)];
  };
  using _timer = setInterval(turn, 1);
  await work();
  turn();
  return longest;
}

async function main(files: readonly string[]): Promise<number> {
  await using directory = await temporaryDirectory();
  await using server = await startTestServer({ name: 'bench', dataDir: directory.path, ports: await freePorts(3) });
  await server.ready();
  const client = await ApiClient.admin(server);
  const count = await createDefinitions(client, files);
  const rows: { readonly request: string; readonly ms: number }[] = [];
  const measure = async (path: string, format: keyof typeof formats = 'json'): Promise<void> => {
    const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
    rows.push({
      request: `${path} (${format})`,
      ms: await longestTurnMs(() => client.download(path, nowhere, { accept: formats[format] })),
    });
  };
  await measure('/openapi/v2', 'protobuf');
  await measure('/apis', 'aggregated');
  for (const path of (await client.get('/')).body['paths'] as string[]) await measure(path);
  for (const path of Object.keys((await client.get('/openapi/v3')).body['paths'] as object)) {
    await measure(`/openapi/v3/${path}`);
    for (const { name, verbs } of (await client.get(`/${path}`)).body['resources'] as {
      name: string;
      verbs: string[];
    }[])
      if (verbs.includes('list'))
        for (const format of ['json', 'table'] as const) await measure(`/${path}/${name}`, format);
  }
  process.stdout.write(`${count} definitions, ${rows.length} requests\n`);
  for (const { ms, request } of rows.toSorted((a, b) => b.ms - a.ms).slice(0, 8))
    process.stdout.write(`${ms.toFixed(0).padStart(5)} ms  ${request}\n`);
  return rows.some(({ ms }) => ms > turnMsMax) ? 1 : 0;
}

const files = process.argv.slice(2);
if (files.length === 0 || files.includes('--help')) process.stderr.write(usage);
else process.exitCode = await main(files);
