/**
 * Records the responses of a Kubernetes API server to the seeds and their mutations:
 *
 *   kubectl proxy --port 8001 &
 *   npm run record:kubernetes -- http://127.0.0.1:8001 [--all FILE] [--seeds FILE] [--sample FILE]
 *
 * Use a new cluster that you can throw away, with the service range 10.96.0.0/16 and no controller but `serviceaccount`.
 * The sample replaces the fixture of the tests. `--all` also writes every case, with the messages.
 */

import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { kinds } from '@berth/api';
import { until } from '@berth/testing';
import { mutations, type Schema, sampleOf } from './mutations.ts';
import {
  type Answer,
  acceptance,
  answersFile,
  type Change,
  changed,
  inNamespace,
  type Json,
  noChange,
  patchOf,
  readLines,
  rejection,
  type Seed,
  type Series,
  seedsFile,
  statusPatch,
  type Verb,
  valueChanges,
} from './recording.ts';

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: { all: { type: 'string' }, seeds: { type: 'string' }, sample: { type: 'string' } },
});
const [server] = positionals;
const mediaTypes = { json: 'application/json-patch+json', merge: 'application/merge-patch+json' };
const requestsAtOnce = 8;

interface Reply {
  readonly code: number;
  readonly body: Json;
  readonly warnings: readonly string[];
}

async function send(method: string, path: string, body?: unknown, type = 'application/json'): Promise<Reply> {
  const init = { method, headers: { 'content-type': type }, body: body === undefined ? null : JSON.stringify(body) };
  const response = await fetch(`${server}${path}`, init);
  const warnings = (response.headers.get('warning') ?? '').match(/299 - "(?:[^"\\]|\\.)*"/g) ?? [];
  return {
    code: response.status,
    body: response.status >= 500 ? { message: await response.text() } : ((await response.json()) as Json),
    warnings,
  };
}

const rootOf = (apiVersion: string): string => (apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`);
const schemaSets = new Map<string, Readonly<Record<string, Schema>>>();

async function changesOf(seed: Seed, verb: Verb): Promise<readonly Change[]> {
  if (seed.unchanged === true) return [noChange];
  const { apiVersion, kind } = seed.object;
  if (!schemaSets.has(apiVersion)) {
    const { body } = await send('GET', `/openapi/v3${rootOf(apiVersion)}`);
    schemaSets.set(apiVersion, (body['components'] as { schemas: Record<string, Schema> }).schemas);
  }
  const schemas = schemaSets.get(apiVersion) ?? {};
  const root = Object.values(schemas).find((each) => each['x-kubernetes-group-version-kind']?.[0]?.kind === kind);
  const fits = ([, path]: Change): boolean =>
    path.startsWith('/status') === (verb === 'status') && (verb === 'create' || path !== '/metadata/name');
  const written = (seed[verb] ?? []).map((patch): Change => ['merge', '', patch]);
  return [noChange, ...written, ...[...mutations(seed.object, root, schemas)].filter(fits)];
}

async function recordSeries(
  seed: Seed,
  verb: Verb,
  namespace: string,
  ask: (change: Change) => Promise<Reply>,
): Promise<Series> {
  const changes = await changesOf(seed, verb);
  const answers: Answer[] = [];
  const queue = changes.entries();
  const work = async (): Promise<void> => {
    for (const [index, change] of queue) {
      const { body, code, warnings } = await ask(change);
      answers[index] = code < 300 ? acceptance(verb, body, namespace, warnings) : rejection(code, body);
    }
  };
  await Promise.all(Array.from({ length: requestsAtOnce }, work));
  const base = answers[0]?.values ?? {};
  const cases = changes.map((change, index) => {
    const answer = answers[index] as Answer;
    const isRelative = index > 0 && answer.values !== undefined;
    return [change, isRelative ? { ...answer, values: valueChanges(base, answer.values ?? {}) } : answer] as const;
  });
  // Kubernetes fails on a few inputs with an internal error, which is nothing to imitate.
  return { seed: seed.name, verb, cases: cases.filter(([, { code }]) => code < 500) };
}

async function createNamespace(name: string): Promise<void> {
  await send('POST', '/api/v1/namespaces', { metadata: { name } });
  await until(async () => (await send('GET', `/api/v1/namespaces/${name}/serviceaccounts/default`)).code === 200, 50);
}

async function* recordSeed(seed: Seed, namespace: string): AsyncGenerator<Series> {
  const whole = inNamespace(seed.object, namespace);
  const { status, ...object } = whole;
  const kind = kinds.find((each) => each.kind === object.kind && each.apiVersion === object.apiVersion);
  const collection = `${rootOf(object.apiVersion)}${kind?.namespaced === true ? `/namespaces/${namespace}` : ''}/${kind?.plural}`;
  const path = `${collection}/${object.metadata['name']}`;
  const patch = (target: string, { type, value }: ReturnType<typeof patchOf>) =>
    send('PATCH', target, value, mediaTypes[type]);
  yield await recordSeries(seed, 'create', namespace, (change) =>
    send('POST', `${collection}?dryRun=All`, changed(object, change)),
  );
  if (seed.unchanged === true) return;
  await send('POST', collection, object);
  if (seed.afterStatus === true) await patch(`${path}/status`, statusPatch(whole, noChange));
  yield await recordSeries(seed, 'update', namespace, (change) => patch(`${path}?dryRun=All`, patchOf(change)));
  if (status !== undefined)
    yield await recordSeries(seed, 'status', namespace, (change) =>
      patch(`${path}/status?dryRun=All`, statusPatch(whole, change)),
    );
  await send('DELETE', path);
}

const seeds = readLines<Seed>(flags.seeds ?? seedsFile);
const run = `seed-${Date.now().toString(36)}`;
const seen = new Set<string>();
const recorded: Series[] = [];
await createNamespace(run);
for (const [index, seed] of seeds.entries()) {
  // Stored objects such as a LimitRange would change the answers for other seeds.
  const namespace = seed.unchanged === true ? run : `${run}-${index}`;
  if (namespace !== run) await createNamespace(namespace);
  for await (const series of recordSeed(seed, namespace)) recorded.push(series);
  process.stderr.write(`\r${index + 1} of ${seeds.length} seeds`);
}
const linesOf = (all: readonly Series[]): string => all.map((series) => `${JSON.stringify(series)}\n`).join('');
writeFileSync(flags.sample ?? answersFile, linesOf(recorded.map((series) => sampleOf(series, seen))));
if (flags.all !== undefined) writeFileSync(flags.all, linesOf(recorded));
