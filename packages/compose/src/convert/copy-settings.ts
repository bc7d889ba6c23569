// `x-berth-copy`: what a service does in the copies of its stack.
import { type ApiObject, checkDnsSubdomain } from '@berth/api';
import { storeAtHostPort } from '@berth/api/databases';
import { isIdle } from './idle-workloads.ts';
import { type Conversion, objectName } from './object-parts.ts';
import type { Workload } from './workloads.ts';

const copyKey = 'x-berth-copy';
/** `never`: a service does not run in a copy. `check`: it tests the others there. `prepare`: it changes the data first. */
const runs = ['never', 'check', 'prepare'] as const;
export type CopyRunMode = (typeof runs)[number];

/** On a workload, so that a copy without a plan knows it too. Servers of 0.5.0 would warn of a new annotation. */
const copyRunLabel = 'berth.dev/copy-run';

/** Both are by workload, and include the services of other profiles. */
export interface CopySettings {
  readonly copyRuns?: Readonly<Record<string, CopyRunMode>>;
  /** As `HOST:PORT`. */
  readonly allowedDestinations?: Readonly<Record<string, readonly string[]>>;
}

const mailPorts: readonly number[] = [25, 465, 587, 2465, 2525, 2587, 110, 995, 143, 993];
const destinationsMax = 20;

export function copySettingsOf({ inactive, isComplete, services }: Conversion['project']): CopySettings {
  const copyRuns: Record<string, CopyRunMode> = {};
  const allowed: Record<string, readonly string[]> = {};
  for (const [name, fields] of isComplete ? [...services, ...inactive] : []) {
    const own = fields.fields(copyKey);
    if (own === undefined) continue;
    for (const key of own.names.filter((each) => each !== 'run' && each !== 'allow'))
      own.error(key, 'unknown key; expected run or allow');
    const [run, destinations] = [own.oneOf('run', runs), own.texts('allow')];
    for (const { at, text } of destinations) {
      const fault = destinationFault(text);
      if (fault !== undefined) own.problems.error(at, `expected ${fault}, got ${JSON.stringify(text)}`);
    }
    if (destinations.length > destinationsMax)
      own.error('allow', `expected at most ${destinationsMax} destinations, got ${destinations.length}`);
    if (run !== undefined) copyRuns[objectName(name)] = run;
    if (destinations.length > 0) allowed[objectName(name)] = destinations.map(({ text }) => text.toLowerCase());
  }
  return {
    ...(Object.keys(copyRuns).length > 0 && { copyRuns }),
    ...(Object.keys(allowed).length > 0 && { allowedDestinations: allowed }),
  };
}

/** What was expected instead of a destination that a preview may not have. */
export function destinationFault(text: string): string | undefined {
  const [, host = '', digits] = /^([^:]+):(\d{1,5})$/.exec(text.toLowerCase()) ?? [];
  const port = Number(digits);
  const isName = checkDnsSubdomain(host) === undefined && host.includes('.') && !/\.\d+$/.test(host);
  if (!isName || port < 1 || port > 65_535) return 'one DNS name and a TCP port, such as auth.example.com:443';
  if (mailPorts.includes(port)) return 'no port for mail, because a preview has the keys of production';
  if (storeAtHostPort(port) !== undefined)
    return 'no port of a database or queue, because a preview would change the data of production';
  return undefined;
}

export function withCopyRun(workload: Workload, { copyRuns }: CopySettings): Workload {
  const { labels, name = '' } = workload.metadata;
  const run = copyRuns?.[name];
  return run
    ? { ...workload, metadata: { ...workload.metadata, labels: { ...labels, [copyRunLabel]: run } } }
    : workload;
}

export function copyRunOf({ metadata }: Pick<ApiObject, 'metadata'>): CopyRunMode | undefined {
  return runs.find((each) => each === metadata.labels?.[copyRunLabel]);
}

/** A preparing service overwrites data, so it runs nowhere but in a copy. */
export function preparingObstacles({
  services,
}: {
  readonly services: readonly { readonly origin: string; readonly workload: Workload }[];
}): readonly string[] {
  return services
    .filter(({ workload }) => copyRunOf(workload) === 'prepare' && !isIdle(workload))
    .map(
      ({ origin }) =>
        `${origin} has "run: prepare" in ${copyKey}, and would change the real data. Give it a profile that no deploy enables, such as "profiles: [copy]"`,
    );
}
