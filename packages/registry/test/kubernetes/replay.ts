import { ApiError, kinds } from '@berth/api';
import { admin, openTestRegistry } from '../../../../test/support/registry/registry-fixture.ts';
import { decodeStored, type WriteContext, type Written } from '../../src/index.ts';
import {
  type Answer,
  acceptance,
  type Change,
  changed,
  inNamespace,
  type Json,
  noChange,
  patchOf,
  rejection,
  type Seed,
  type Series,
  statusPatch,
  valueChanges,
} from './recording.ts';

/**
 * `rejects` and `accepts` say what only Berth does; the others name what differs although both accept or both reject.
 */
export interface Difference {
  readonly what: 'rejects' | 'accepts' | 'code' | 'fields' | 'values' | 'warnings';
  /** Verb, seed and change, e.g. `create Job/plain remove /spec/template`. */
  readonly request: string;
  readonly kubernetes: string;
  readonly berth: string;
}

const namespace = 'seed-namespace';
const client: WriteContext = { ...admin, fieldValidation: 'Warn' };

/** Sends the cases of one series to a new registry, as dry runs. */
export async function replay(seed: Seed, { verb, cases }: Series): Promise<readonly Difference[]> {
  await using engine = await openTestRegistry();
  await engine.registry.create('namespaces', undefined, { metadata: { name: namespace } }, admin);
  const registry = engine.registry.typed;
  const whole = inNamespace(seed.object, namespace);
  const { status: _, ...object } = whole;
  const kind = kinds.find((each) => each.kind === object.kind && each.apiVersion === object.apiVersion);
  if (kind === undefined) throw new Error(`the kind of ${seed.name} is not served`);
  const name = { name: String(object.metadata['name']), ...(kind.namespaced && { namespace }) };
  const writeStatus = (change: Change, context: WriteContext) =>
    registry.patch(kind, name, 'status-and-labels', statusPatch(whole, change), context);
  if (verb !== 'create') await registry.create(kind, name.namespace, object, client);
  if (verb !== 'create' && seed.afterStatus === true) await writeStatus(noChange, admin);

  const write = async (change: Change, context: WriteContext): Promise<Written> => {
    if (verb === 'create') return await registry.create(kind, name.namespace, changed(object, change), context);
    if (verb === 'status') return (await writeStatus(change, context)).written;
    return (await registry.patch(kind, name, 'object', patchOf(change), context)).written;
  };
  const ask = async (change: Change): Promise<Answer> => {
    const warnings = kind.deprecated === undefined ? [] : [kind.deprecated];
    try {
      const written = await write(change, { ...client, dryRun: true, warn: (text) => warnings.push(text) });
      return acceptance(verb, decodeStored(written) as unknown as Json, namespace, warnings);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      return rejection(error.code, { message: error.message, details: error.status.details });
    }
  };

  const base = cases[0]?.[1].values ?? {};
  const differences: Difference[] = [];
  for (const [change, recorded] of cases) {
    const values = Object.fromEntries(
      Object.entries({ ...base, ...recorded.values }).filter(([, value]) => value !== null),
    );
    const request = [verb, seed.name, change[0], change[1], JSON.stringify(change[2])].filter(Boolean).join(' ');
    for (const difference of compare({ ...recorded, values }, await ask(change)))
      differences.push({ ...difference, request });
  }
  return differences;
}

function* compare(theirs: Answer, ours: Answer): Generator<Omit<Difference, 'request'>> {
  const summarize = ({ code, fields = [], warnings = 0, text = '' }: Answer): string =>
    `${code} <${code === 200 ? `${warnings} warnings` : fields.join(' ')}> ${text}`;
  const both = { kubernetes: summarize(theirs), berth: summarize(ours) };
  if (theirs.code !== ours.code) {
    const verdict = theirs.code === 200 ? 'rejects' : 'accepts';
    yield { what: theirs.code === 200 || ours.code === 200 ? verdict : 'code', ...both };
  } else if (String(theirs.fields) !== String(ours.fields)) yield { what: 'fields', ...both };
  else if (theirs.code === 200) {
    if (theirs.warnings !== ours.warnings) yield { what: 'warnings', ...both };
    for (const [path, value] of Object.entries(valueChanges(theirs.values ?? {}, ours.values ?? {})))
      yield {
        what: 'values',
        kubernetes: `${path} = ${JSON.stringify(theirs.values?.[path] ?? null)}`,
        berth: `${path} = ${JSON.stringify(value)}`,
      };
  }
}
