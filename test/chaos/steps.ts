import type { Dice } from '@berth/testing';
import { root } from '../system/support/command.ts';
import type { ChaosHost, EngineSettings, Signal } from './chaos-host.ts';
import { removalOnly } from './workloads.ts';

/** The hosts and resources that steps can use. */
export interface StepContext {
  readonly nodes: readonly ChaosHost[];
  readonly servers: readonly ChaosHost[];
  readonly dice: Dice;
  /** The directory with the binaries of another Docker version. */
  readonly otherEngine?: string;
  /** Checkout of an earlier commit. */
  readonly earlierAgent?: string;
}

export const stepKinds = ['container', 'engine', 'agent', 'host'] as const;
export type StepKind = (typeof stepKinds)[number];

interface Step {
  readonly kind: StepKind;
  /** The relative frequency of this step. */
  readonly weight: number;
  /** Performs the step and returns a description of it. */
  take(context: StepContext, host: ChaosHost): Promise<string>;
}

const settings: Readonly<Record<string, EngineSettings>> = {
  'default settings': {},
  'live-restore': { 'live-restore': true },
  'live-restore and short logs': { 'live-restore': true, 'log-opts': { 'max-size': '10k', 'max-file': '2' } },
  'another log driver': { 'log-driver': 'local' },
};

const containerCommands = {
  restart: ['restart', '--time', '1'],
  stop: ['stop', '--time', '1'],
  kill: ['kill'],
  start: ['start'],
  rm: ['rm', '--force'],
} as const;

function oneOf<T>(dice: Dice, all: readonly T[]): T {
  const chosen = all[dice(all.length)];
  if (chosen === undefined) throw new Error('cannot choose from an empty list');
  return chosen;
}

const signalOf = (dice: Dice): Signal => oneOf(dice, ['SIGTERM', 'SIGKILL']);

async function disruptContainer({ dice }: StepContext, host: ChaosHost): Promise<string> {
  const listed = await host.engine.run('ps', '--all', '--format', '{{.Names}}', '--filter', 'label=berth.dev/node');
  const names = listed.split('\n').filter((name) => name !== '');
  const drawn = oneOf(dice, Object.keys(containerCommands) as (keyof typeof containerCommands)[]);
  if (names.length === 0) return `${host.name} has no container`;
  const name = oneOf(dice, names.sort());
  const command = name.includes(removalOnly) ? 'rm' : drawn;
  // The container may have exited or been removed in the meantime, which is fine.
  const done = await host.engine.run(...containerCommands[command], name).catch(() => undefined);
  return `${host.name}: docker ${command} ${name.replace(/_[0-9a-f-]{36}/, '')}${done === undefined ? ' (rejected)' : ''}`;
}

const steps: readonly Step[] = [
  { kind: 'container', weight: 12, take: disruptContainer },
  {
    kind: 'container',
    weight: 1,
    async take(_context, host) {
      await host.engine.run('system', 'prune', '--all', '--force');
      await host.loadImages();
      return `${host.name}: docker system prune --all`;
    },
  },
  {
    kind: 'engine',
    weight: 2,
    async take({ dice }, host) {
      const signal = signalOf(dice);
      await host.restartEngine(signal);
      return `${host.name}: engine stopped with ${signal} and started`;
    },
  },
  {
    kind: 'engine',
    weight: 2,
    async take({ dice }, host) {
      const name = oneOf(dice, Object.keys(settings));
      const storage = host.settings['storage-driver'];
      host.settings = { ...settings[name], ...(storage === undefined ? {} : { 'storage-driver': storage }) };
      await host.restartEngine();
      return `${host.name}: engine restarted with ${name}`;
    },
  },
  {
    kind: 'engine',
    weight: 2,
    async take({ otherEngine }, host) {
      host.engineDirectory = host.engineDirectory === undefined ? otherEngine : undefined;
      await host.restartEngine();
      return `${host.name}: engine replaced by ${(await host.engine.run('version', '--format', '{{.Server.Version}}')).trim()}`;
    },
  },
  {
    kind: 'engine',
    weight: 1,
    async take(_context, host) {
      // With live-restore, changing the storage driver would orphan the running containers. Docker does not support
      // that.
      if (host.settings['live-restore'] === true) {
        host.settings = {};
        await host.restartEngine();
      }
      const driver = host.settings['storage-driver'] === undefined ? 'vfs' : undefined;
      await host.changeStorage(driver);
      return `${host.name}: engine with storage driver ${driver ?? 'default'}`;
    },
  },
  {
    kind: 'agent',
    weight: 2,
    async take({ dice }, host) {
      const signal = signalOf(dice);
      const times = 1 + dice(3);
      for (let time = 0; time < times; time++) await host.restartBerth(signal);
      return `${host.name}: agent stopped with ${signal} and started, ${times} times`;
    },
  },
  {
    kind: 'agent',
    weight: 2,
    async take({ dice, earlierAgent = root }, host) {
      host.checkout = earlierAgent;
      await host.restartBerth(signalOf(dice));
      return `${host.name}: agent replaced by the earlier one`;
    },
  },
  {
    kind: 'host',
    weight: 2,
    async take({ dice, servers }, node) {
      const host = dice(4) === 0 ? oneOf(dice, servers) : node;
      await host.reboot();
      return `${host.name}: rebooted`;
    },
  },
];

/**
 * Upgrades every earlier agent to the current version, which must handle the state that the earlier one left. Returns
 * one description per node.
 */
export async function upgradeAgents({ dice, nodes }: StepContext): Promise<readonly string[]> {
  const outdated = nodes.filter(({ checkout }) => checkout !== root);
  for (const node of outdated) {
    node.checkout = root;
    await node.restartBerth(signalOf(dice));
  }
  return outdated.map(({ name }) => `${name}: agent upgraded`);
}

/** Performs a random step of these kinds and returns its description. */
export async function takeStep(context: StepContext, kinds: readonly StepKind[]): Promise<string> {
  const choice = steps
    .filter(({ kind }) => kinds.includes(kind))
    .flatMap((step) => Array<Step>(step.weight).fill(step));
  const { take } = oneOf(context.dice, choice);
  return take(context, oneOf(context.dice, context.nodes));
}
