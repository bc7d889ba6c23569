// The last line of a failed Job, which the leader stores in the status of its release.
import {
  configSecrets,
  credentialsIn,
  type EndedRunList,
  type Job,
  type JsonClient,
  masked,
  podReferences,
  podSecrets,
  resources,
  secretContents,
} from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import type { World } from '@berth/world';
import type { Outbound } from '../http/outbound-port.ts';
import { askForRuns } from '../rest/connections/ended-runs.ts';

interface OutputPorts {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly outbound: Outbound;
  readonly world: World;
}

/** After this time, the release ends without the line. */
const readMsMax = 10_000;
/** Empty lines often follow the last one. */
const tailLines = 10;
/** A longer end of the log is not quoted, because a cut could leave half of a secret unmasked. */
const tailLengthMax = 256 * 1_024;
const lineLengthMax = 300;

/** Undefined if the log is empty or cannot be read, or if the author may not read logs. */
export async function lastLineOf(
  { cache, outbound, world }: OutputPorts,
  author: JsonClient,
  job: Job,
): Promise<string | undefined> {
  const { namespace = '', uid } = job.metadata;
  const done = new AbortController();
  const late = Promise.withResolvers<undefined>();
  using _timer = world.timers.after(readMsMax, () => late.resolve(undefined));
  const read = async (): Promise<string | undefined> => {
    // This request needs the permission to read the logs.
    const query = { labelSelector: `batch.kubernetes.io/controller-uid=${uid}` };
    const { items } = await author.json<EndedRunList>({ path: `/berth/v1/logs/${namespace}`, query });
    const run = items.findLast(({ isDefault }) => isDefault) ?? items.at(-1);
    if (run === undefined) return undefined;
    const [node = '', id] = run.id.split('/');
    const namespaceUid = cache.of(resources.namespaces).get(namespace)?.metadata.uid;
    const response = await askForRuns({ outbound }, node, { id, pod: run.pod, namespaceUid, tailLines }, done.signal);
    let text = '';
    for await (const chunk of response.setEncoding('utf8')) {
      text += chunk;
      if (text.length > tailLengthMax) return undefined;
    }
    return maskedLastLine(text, job, cache);
  };
  return await Promise.race([read().catch(() => undefined), late.promise]).finally(() => done.abort());
}

/** Masks the values that the Job has got, and whatever else looks like a credential. */
function maskedLastLine(output: string, job: Job, cache: OutputPorts['cache']): string | undefined {
  const { spec } = job.spec.template;
  // A colour within a value would hide it from the mask.
  // biome-ignore lint/suspicious/noControlCharactersInRegex: it removes them.
  const plain = output.replaceAll(/\u001b\[[\d;]*m/g, '');
  const line = plain.split(/[\r\n]/).findLast((each) => each.trim() !== '');
  if (spec === undefined || line === undefined) return undefined;
  const contents = podReferences({ apiVersion: 'v1', kind: 'Pod', metadata: job.metadata, spec }).flatMap(
    ({ kind, name, namespace }) => {
      const secret = kind === 'Secret' ? cache.of(resources.secrets).get(`${namespace}/${name}`) : undefined;
      const config = kind === 'ConfigMap' ? cache.of(resources.configMaps).get(`${namespace}/${name}`) : undefined;
      return secret ? secretContents(secret) : config ? configSecrets(config) : [];
    },
  );
  const safe = masked(line, [...podSecrets(spec), ...contents, ...credentialsIn(line)])
    .replaceAll(/\p{Cc}/gu, ' ')
    .trim();
  return safe.length > lineLengthMax ? `${safe.slice(0, lineLengthMax).toWellFormed()}…` : safe;
}
