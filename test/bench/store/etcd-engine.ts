import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { freePort } from '@berth/testing';
import type { Launcher } from '../../../packages/store/test/embedded/process-cluster.ts';
import { anywhere, type Engine, type EngineSite, electionMs, heartbeatMs, size } from './engine.ts';

const run = promisify(execFile);

interface EtcdMember {
  readonly name: string;
  readonly endpoint: string;
  readonly peerUrl: string;
  readonly directory: string;
  readonly launch: Launcher;
  child: ChildProcess | undefined;
}

interface Status {
  readonly id: string;
  readonly leads: boolean;
  readonly term: number;
}

/** Debian's etcd with its defaults: synced writes, no TLS. */
export class EtcdEngine implements Engine {
  readonly name = 'etcd';
  readonly #site: EngineSite;
  readonly #members: EtcdMember[] = [];

  private constructor(site: EngineSite) {
    this.#site = site;
  }

  static async start(site: EngineSite): Promise<EtcdEngine> {
    const engine = new EtcdEngine(site);
    for (let i = 0; i < size; i++) await engine.#plan();
    for (const etcdMember of engine.#members) engine.#launch(etcdMember, 'new');
    await engine.leader();
    return engine;
  }

  get endpoints(): readonly string[] {
    return this.#members.map(({ endpoint }) => endpoint);
  }

  get pids(): readonly number[] {
    return this.#members.flatMap(({ child }) => child?.pid ?? []);
  }

  place(member: number): Launcher {
    return this.#at(member).launch;
  }

  async leader(): Promise<number> {
    for (;;) {
      for (const [index, etcdMember] of this.#members.entries()) {
        if (etcdMember.child !== undefined && (await statusOf(etcdMember))?.leads === true) return index;
      }
      await pause(20);
    }
  }

  async term(): Promise<number> {
    return (await statusOf(this.#at(await this.leader())))?.term ?? Number.NaN;
  }

  async kill(member: number): Promise<void> {
    const { child } = this.#at(member);
    this.#at(member).child = undefined;
    if (child === undefined) return;
    const gone = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await gone;
  }

  async start(member: number): Promise<void> {
    this.#launch(this.#at(member), 'existing');
    while ((await statusOf(this.#at(member))) === undefined) await pause(50);
  }

  freeze(member: number): void {
    this.#at(member).child?.kill('SIGSTOP');
  }

  thaw(member: number): void {
    this.#at(member).child?.kill('SIGCONT');
  }

  async transfer(from: number, to: number): Promise<void> {
    const target = await statusOf(this.#at(to));
    await etcdctl(this.#at(from), 'move-leader', target?.id ?? '');
  }

  async join(): Promise<void> {
    const leader = this.#at(await this.leader());
    const etcdMember = await this.#plan();
    const output = await etcdctl(
      leader,
      'member',
      'add',
      etcdMember.name,
      '--learner',
      `--peer-urls=${etcdMember.peerUrl}`,
    );
    const id = /Member\s+([0-9a-f]+)\s+added/.exec(output)?.[1] ?? '';
    this.#launch(etcdMember, 'existing');
    // The promotion is rejected while the learner lags.
    while (!(await succeeds(etcdctl(leader, 'member', 'promote', id)))) await pause(50);
  }

  async leave(): Promise<void> {
    const index = this.#members.length - 1;
    const etcdMember = this.#at(index);
    const { id = '' } = (await statusOf(etcdMember)) ?? {};
    await etcdctl(this.#at(0), 'member', 'remove', id);
    await this.kill(index);
    this.#members.pop();
    await rm(etcdMember.directory, { recursive: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#members.map((_, index) => this.kill(index)));
  }

  #at(member: number): EtcdMember {
    return this.#members[member] as EtcdMember;
  }

  async #plan(): Promise<EtcdMember> {
    const index = this.#members.length;
    const { host = '127.0.0.1', launch = anywhere } = this.#site.placement?.(index) ?? {};
    const name = `m${index}`;
    const [endpoint, peer] = [`${host}:${await freePort()}`, `${host}:${await freePort()}`];
    const directory = join(this.#site.directory, name);
    const etcdMember = { name, endpoint, peerUrl: `http://${peer}`, directory, launch, child: undefined };
    this.#members.push(etcdMember);
    return etcdMember;
  }

  #launch(etcdMember: EtcdMember, state: 'new' | 'existing'): void {
    const settings = {
      name: etcdMember.name,
      'data-dir': etcdMember.directory,
      'listen-client-urls': `http://${etcdMember.endpoint}`,
      'advertise-client-urls': `http://${etcdMember.endpoint}`,
      'listen-peer-urls': etcdMember.peerUrl,
      'initial-advertise-peer-urls': etcdMember.peerUrl,
      'initial-cluster': this.#members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(','),
      'initial-cluster-state': state,
      'heartbeat-interval': String(heartbeatMs),
      'election-timeout': String(electionMs),
      'quota-backend-bytes': String(8 * 2 ** 30),
      'log-level': 'error',
    };
    const flags = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
    // The child is killed when this process exits for any reason.
    const [command, ...args] = etcdMember.launch(['setpriv', '--pdeathsig', 'KILL', 'etcd', ...flags]);
    etcdMember.child = spawn(command, args, { stdio: 'ignore' });
  }
}

/** `endpoint, id, version, size, leads, learner, term, ...` */
async function statusOf(etcdMember: EtcdMember): Promise<Status | undefined> {
  const line = await etcdctl(etcdMember, 'endpoint', 'status', '-w', 'simple').catch(() => undefined);
  const [, id = '', , , leads, , term] = line?.split(', ') ?? [];
  return line === undefined ? undefined : { id, leads: leads === 'true', term: Number(term) };
}

async function etcdctl(etcdMember: EtcdMember, ...words: readonly string[]): Promise<string> {
  const env = { ...process.env, ETCDCTL_API: '3' };
  const options = ['--endpoints', etcdMember.endpoint, '--dial-timeout', '500ms', '--command-timeout', '1s'];
  const [command, ...args] = etcdMember.launch(['etcdctl', ...options, ...words]);
  return (await run(command, args, { env })).stdout;
}

function succeeds(attempt: Promise<unknown>): Promise<boolean> {
  return attempt.then(
    () => true,
    () => false,
  );
}
