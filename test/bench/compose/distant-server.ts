// The README's path: `./berth` from a clone, a distant server, and a large image that two services share.

import { get } from 'node:http';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { temporaryDirectory } from '@berth/testing';
import { composeProgram } from '../../long/compose/orchestrators.ts';
import { BareMachines } from '../../system/support/bare-machines.ts';
import { root } from '../../system/support/command.ts';
import { quoted } from './contenders.ts';
import { baseImage, prepareMachines, roundTripMs, uplinkMbit } from './laptop-and-server.ts';

const titles = {
  first: 'first deploy',
  known: 'first deploy, with the base image on the server',
  runner: 'one changed file, on a new runner',
  unchanged: 'no change',
  variable: 'one changed variable',
  file: 'one changed file',
  visitor: "a visitor's longest wait",
  exec: '`exec`',
} as const;
type Step = keyof typeof titles;

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    /** The `berth` command of another checkout, which deploys to the same server. */
    baseline: { type: 'string' },
    steps: { type: 'string', default: Object.keys(titles).join(',') },
    /** The size of the base image. */
    megabytes: { type: 'string', default: '400' },
    /** The laptop's engine runs in another network namespace. */
    vm: { type: 'boolean', default: false },
  },
});
for (const flag of ['rounds', 'megabytes'] as const)
  if (!/^[1-9]\d*$/.test(values[flag])) throw new Error(`--${flag}: expected a positive number, got ${values[flag]}`);
const chosen = values.steps.split(',');
if (!chosen.every((step): step is Step => Object.hasOwn(titles, step)))
  throw new Error(`--steps: expected some of ${Object.keys(titles).join(',')}, got ${values.steps}`);

const pollMs = 25;
/** A version that does not answer within this time fails the benchmark. */
const answerMsMax = 600_000;

interface Contender {
  readonly name: string;
  readonly hasProxy: boolean;
  up(project: string, file: string): string;
  exec(project: string): string;
  down(project: string): string;
}

const compose = `DOCKER_CONTEXT=server ${(await composeProgram()).map(quoted).join(' ')}`;
const berthWith = (name: string, program: string): Contender => ({
  name,
  hasProxy: true,
  up: (project, file) => `${quoted(program)} stack deploy ${project} -c ${file}`,
  exec: (project) => `${quoted(program)} stack exec ${project} web`,
  down: (project) => `${quoted(program)} stack rm ${project} --volumes`,
});
const contenders: readonly Contender[] = [
  berthWith('Berth', `${root}berth`),
  ...(values.baseline === undefined ? [] : [berthWith('Baseline', resolve(values.baseline))]),
  {
    name: 'Compose',
    hasProxy: false,
    up: (project, file) => `${compose} -p ${project} -f ${file} up -d --build --wait`,
    exec: (project) => `${compose} -p ${project} exec -T web`,
    down: (project) => `${compose} -p ${project} down`,
  },
];

interface Timing {
  /** Absent if the step has no new version. */
  readonly answerSeconds?: number;
  readonly endSeconds?: number;
}

await using directory = await temporaryDirectory('compose-bench');
await using machines = new BareMachines(values.vm ? 3 : 2);
const stopped = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stopped.abort());
process.stderr.write('preparing a laptop and a server\n');
await machines.boot();
const setting = { megabytes: Number(values.megabytes), hasVirtualMachine: values.vm };
const { laptop, server } = await prepareMachines(machines, directory.path, setting);

/** Empty unless the status is 200. The requests bypass the delay. */
function pageAt(port: number, timeoutMs: number, host = 'server'): Promise<string> {
  const request = { host: machines.addresses[1], port, headers: { host }, agent: false };
  return new Promise<string>((done, reject) => {
    get({ ...request, signal: AbortSignal.timeout(timeoutMs) }, (response) =>
      done(text(response).then((page) => (response.statusCode === 200 ? page.trim() : ''))),
    ).on('error', reject);
  }).catch(() => '');
}

let lastPort = 8080;

/** A directory of the laptop, and what runs from it. */
class Project {
  readonly #contender: Contender;
  readonly #name: string;
  readonly #file: string;
  readonly #port = lastPort++;
  #version = { variable: 0, code: 0 };

  constructor(contender: Contender, name: string, file = 'compose.yaml') {
    this.#contender = contender;
    this.#name = `${contender.name.toLowerCase()}-${name}`;
    this.#file = file;
  }

  async start(): Promise<Timing> {
    await laptop(`cp -r ${quoted(join(import.meta.dirname, 'distant-shop'))} ${this.#name}`);
    return await this.deploy('code');
  }

  /** Also removes its images from the server, so that only those of other projects hold the base image's layers. */
  async remove(): Promise<void> {
    await laptop(`cd ${this.#name}; ${this.#contender.down(this.#name)}`);
    await server(`timeout 60 sh -c 'while docker ps --all | grep -q ${this.#name}; do sleep 0.2; done'
docker images | awk '$1 ~ /${this.#name}/ { print $3 }' | sort -u | xargs -r docker rmi --force`);
  }

  async deploy(change?: 'variable' | 'code'): Promise<Timing> {
    if (change !== undefined) this.#version = { ...this.#version, [change]: this.#version[change] + 1 };
    const { code, variable } = this.#version;
    await laptop(`cd ${this.#name}; printf 'PORT=${this.#port}\\nGREETING=${variable}\\n' >.env
echo ${this.#name}-${code} >code`);
    return await this.#timed(this.#contender.up(this.#name, this.#file), change && `${variable} ${this.#name}-${code}`);
  }

  exec(): Promise<Timing> {
    return this.#timed(`${this.#contender.exec(this.#name)} echo`, undefined);
  }

  /** During a deploy. A visitor who gets an error tries again at once. */
  async longestWait(): Promise<Timing> {
    const [port, host] = this.#contender.hasProxy ? [80, `site-${this.#port}.test`] : [this.#port, undefined];
    let [isDeploying, longestMs] = [true, 0];
    const deploying = this.deploy('code').finally(() => {
      isDeploying = false;
    });
    deploying.catch(() => undefined);
    for (let sinceMs = Date.now(); isDeploying; await sleep(pollMs)) {
      const page = await pageAt(port, this.#contender.hasProxy ? 30_000 : 250, host);
      longestMs = Math.max(longestMs, Date.now() - sinceMs);
      if (page !== '') sinceMs = Date.now() + pollMs;
    }
    await deploying;
    return { answerSeconds: longestMs / 1_000 };
  }

  async #timed(command: string, page: string | undefined): Promise<Timing> {
    stopped.signal.throwIfAborted();
    const ended = new AbortController();
    const signal = AbortSignal.any([ended.signal, stopped.signal, AbortSignal.timeout(answerMsMax)]);
    const firstAnswerMs = async (): Promise<number> => {
      while ((await pageAt(this.#port, 250)) !== page) await sleep(pollMs, undefined, { signal });
      return Date.now();
    };
    const [times, answerMs] = await Promise.all([
      laptop(`cd ${this.#name}; date +%s%3N\n${command} >&2\ndate +%s%3N`),
      page && firstAnswerMs(),
    ]).finally(() => ended.abort());
    const [startMs = 0, endMs = 0] = times.split('\n').map(Number);
    return { endSeconds: (endMs - startMs) / 1_000, ...(answerMs && { answerSeconds: (answerMs - startMs) / 1_000 }) };
  }
}

/** A new runner has the base image, but no earlier build, cache or SSH connection. */
async function forgetDeploys(): Promise<void> {
  await laptop(`docker images --format '{{.Repository}}:{{.Tag}}' | grep -v '^${baseImage}\\|<none>' | xargs -r docker rmi >/dev/null
for socket in $(find /run /tmp/berth-ssh-* -maxdepth 4 -type s \\( -name 'compose-*' -o -path '/run/cache/*' \\) 2>/dev/null); do
  ssh -S "$socket" -O exit server 2>/dev/null || true
done
rm -rf /run/cache`);
}

/** The pull of the base image is part of a first deploy. */
async function forgetBase(): Promise<void> {
  await server(`docker images | awk '$1 ~ /\\/base$/ { print $3 }' | sort -u | xargs -r docker rmi --force
docker builder prune --all --force`);
}

let newProjects = 0;

async function firstDeploy(contender: Contender): Promise<Timing> {
  const project = new Project(contender, `new-${++newProjects}`);
  const timing = await project.start();
  await project.remove();
  return timing;
}

const projects = new Map<string, Project>();

async function running(contender: Contender, file = 'compose.yaml'): Promise<Project> {
  const key = `${contender.name} ${file}`;
  const project = projects.get(key) ?? new Project(contender, file.replace('.yaml', ''), file);
  if (!projects.has(key)) await project.start();
  projects.set(key, project);
  return project;
}

const steps: Readonly<Record<Step, (contender: Contender) => Promise<Timing>>> = {
  first: (contender) => forgetBase().then(() => firstDeploy(contender)),
  known: (contender) => server(`docker pull ${baseImage}`).then(() => firstDeploy(contender)),
  async runner(contender) {
    const project = await running(contender);
    await forgetDeploys();
    return await project.deploy('code');
  },
  unchanged: async (contender) => (await running(contender)).deploy(),
  variable: async (contender) => (await running(contender)).deploy('variable'),
  file: async (contender) => (await running(contender)).deploy('code'),
  visitor: async (contender) => (await running(contender, 'site.yaml')).longestWait(),
  exec: async (contender) => (await running(contender)).exec(),
};

const results: (Timing & { readonly contender: Contender; readonly step: string })[] = [];
// First deploys precede the projects that stay, whose images would keep the base image on the server.
for (const group of [chosen.filter((step) => step === 'first'), chosen.filter((step) => step !== 'first')])
  for (let round = 1; round <= Number(values.rounds); round++)
    for (const contender of contenders)
      for (const step of group) {
        const timing = await steps[step](contender);
        results.push({ ...timing, contender, step: titles[step] });
        process.stderr.write(`${contender.name}: ${titles[step]}: ${JSON.stringify(timing)}\n`);
      }

function medianCell(seconds: readonly number[]): string {
  const sorted = seconds.toSorted((one, other) => one - other);
  const median = ((sorted[(sorted.length - 1) >> 1] ?? 0) + (sorted[sorted.length >> 1] ?? 0)) / 2;
  return sorted.length === 0 ? 'n/a' : `${median.toFixed(1)} s`;
}

const columns = (['answerSeconds', 'endSeconds'] as const).flatMap((field) =>
  contenders.map((contender) => ({ contender, field })),
);
const fields = { answerSeconds: 'new version answers', endSeconds: 'command ends' };
const head = ['step', ...columns.map(({ contender, field }) => `${contender.name}: ${fields[field]}`)];
const body = [...Map.groupBy(results, ({ step }) => step)].map(([step, all]) => [
  step,
  ...columns.map(({ contender, field }) =>
    medianCell(all.flatMap((each) => (each.contender === contender ? (each[field] ?? []) : []))),
  ),
]);
for (const cells of [head, head.map(() => '---'), ...body]) process.stdout.write(`| ${cells.join(' | ')} |\n`);
process.stdout.write(
  `\nMedians of ${values.rounds} rounds, with a round trip of ${roundTripMs} ms, an uplink of ${uplinkMbit} Mbit/s, an image of ${values.megabytes} MB, and ${values.vm ? 'an engine in another network namespace' : 'a native engine'}.\n`,
);
