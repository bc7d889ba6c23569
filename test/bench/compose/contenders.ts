import { join } from 'node:path';
import type { Deployment, Pod } from '@berth/api';

/** Runs commands on a machine, and returns their output. */
export type Shell = (commands: string) => Promise<string>;

export interface Timing {
  readonly seconds: number;
  /** The part for which Berth has watched the last new replica before it reported success. */
  readonly watchedSeconds: number;
}

/** The commands of Compose or Berth, for the project in `$PROJECT`. */
export interface Contender {
  readonly name: string;
  readonly shell: Shell;
  readonly up: string;
  /** Followed by a command for the service `web`. */
  readonly exec: string;
  readonly down: string;
  /** Of the present replica of `web`, which starts last. */
  watchedSeconds(shell: Shell): Promise<number>;
}

export function quoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}

export function composeContender(program: readonly string[], shell: Shell): Contender {
  const compose = `${program.map(quoted).join(' ')} -p $PROJECT`;
  return {
    name: 'Compose',
    shell,
    up: `${compose} up -d --build --wait`,
    exec: `${compose} exec -T web`,
    down: `${compose} down --volumes`,
    watchedSeconds: async () => 0,
  };
}

/** Installs a server and an agent from the package in `home`. */
export async function berthContender(name: string, home: string, shell: Shell): Promise<Contender> {
  const berth = quoted(join(home, 'berth'));
  await shell(`${berth} server install --with-agent`);
  const hasStackExec = /^ +exec /m.test(await shell(`${berth} stack --help`));
  return {
    name,
    shell,
    up: `${berth} stack deploy $PROJECT --timeout 60s`,
    exec: hasStackExec ? `${berth} stack exec $PROJECT web` : `${berth} exec -n $PROJECT deployment/web --`,
    down: `${berth} stack rm $PROJECT --volumes`,
    // The period ends at a whole second, because the time of a pod's condition has no fraction.
    async watchedSeconds(inProject) {
      const get = async (what: string) => JSON.parse(await inProject(`${berth} get ${what} -n $PROJECT -o json`));
      const { spec }: Deployment = await get('deployment web');
      const [pod]: readonly Pod[] = (await get('pods -l berth.dev/service=web')).items;
      const ready = pod?.status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime;
      const id = pod?.status?.containerStatuses?.[0]?.containerID?.split('/').at(-1);
      const started = await inProject(`docker inspect --format '{{.State.StartedAt}}' ${id}`);
      const fractionMs = Math.max(0, Date.parse(started.trim()) - Date.parse(ready ?? ''));
      return Math.max(0, (spec.minReadySeconds ?? 0) - fractionMs / 1_000);
    },
  };
}

/** Takes a new project through all steps, and checks that the changes have reached its container. */
export async function measureRound(contender: Contender, round: number): Promise<ReadonlyMap<string, Timing>> {
  const { down, exec, name, up } = contender;
  const project = `${name.toLowerCase()}-${round}`;
  const shell: Shell = (commands) => contender.shell(`PROJECT=${project}; cd $PROJECT\n${commands}`);
  const timed = async (command: string): Promise<Timing> => {
    const nanoseconds = await shell(`start=$(date +%s%N)\n${command} >&2\necho $(($(date +%s%N) - start))`);
    return { seconds: Number(nanoseconds) / 1e9, watchedSeconds: 0 };
  };
  const changed = async (change: string): Promise<Timing> => {
    await shell(change);
    return { ...(await timed(up)), watchedSeconds: await contender.watchedSeconds(shell) };
  };
  await contender.shell(`cp -r ${quoted(join(import.meta.dirname, 'shop'))} ${project}`);
  // Each project has its own code, so that none finds the build of another in the engine's cache.
  const timings = new Map([
    ['first start', await changed('echo $PROJECT >web/code')],
    ['no change', await timed(up)],
    ['one changed variable', await changed('echo GREETING=changed >.env')],
    ['changed code', await changed('echo $PROJECT-changed >web/code')],
  ]);
  const found = await shell(`${exec} sh -c 'echo $GREETING $(cat /code)'`);
  if (found.trim() !== `changed ${project}-changed`) throw new Error(`${name} has not deployed the changes: ${found}`);
  timings.set('exec', await timed(`${exec} echo`));
  await shell(`${down}\ntimeout 60 sh -c 'while docker ps --all | grep -q ${project}; do sleep 0.2; done'`);
  return timings;
}
