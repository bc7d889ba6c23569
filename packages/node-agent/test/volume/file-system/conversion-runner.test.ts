import type { ConversionTask, NodeTask } from '@berth/api';
import { messageOf, VirtualWorld } from '@berth/world';
import { describe, expect, test } from 'vitest';
import { silentLog } from '../../../src/logging/log.ts';
import { ConversionRunner } from '../../../src/volume/file-system/conversion-runner.ts';
import { FileSystemJournal } from '../../../src/volume/file-system/file-system-journal.ts';
import type { VolumePlace } from '../../../src/volume/file-system/file-system-record.ts';
import { VolumeGate } from '../../../src/volume/file-system/volume-gate.ts';
import { ModelMachine, nameOf } from './model-machine.ts';

const directory = { kind: 'Directory' } as const;
const mount = { kind: 'Mount', fstabLine: '/dev/sda' } as const;
const loop = { kind: 'LoopFile', uuid: 'loop' } as const;
const disk = { kind: 'Disk', uuid: 'disk', device: '/dev/sdb' } as const;

/** An agent with one pod, which writes whenever it may. */
class Agent {
  readonly world = new VirtualWorld({ seed: 1 });
  readonly gate = new VolumeGate();
  readonly calls = new VolumeGate();
  readonly journal: FileSystemJournal;
  readonly runner: ConversionRunner;
  readonly stop = new AbortController();
  readonly passes: string[] = [];
  readonly texts: string[] = [];
  pod: 'running' | 'stopping' | 'stopped' = 'running';
  /** A new copy compares all files again. */
  copies = 0;
  stopMs = 1_000;
  obstacle: string | undefined;
  mounts: readonly string[] = [];
  duringLastPass = (): void => undefined;
  readonly #machine: ModelMachine;
  readonly #written: { last: string };

  constructor(machine: ModelMachine, source: VolumePlace, target: VolumePlace, written = { last: 'data' }) {
    const { gate, world } = this;
    this.#machine = machine;
    this.#written = written;
    const journal = new FileSystemJournal(machine.places, world.clock);
    this.journal = journal;
    const pass = (name: string, to: VolumePlace) => async () => {
      machine.isCopyOpen = true;
      machine.contents.set(nameOf(to), machine.content ?? 'nothing');
      this.passes.push(name);
      if (name === 'stopped') this.duringLastPass();
      this.write();
    };
    this.runner = new ConversionRunner({
      ...{ gate, world, log: silentLog },
      disk: { pause: () => this.calls.close(), prepareSwitch: async () => undefined },
      users: {
        obstacle: () => this.obstacle,
        hold: () => {
          this.pod = 'stopping';
          const timer = world.timers.after(this.stopMs, () => {
            this.write();
            this.pod = 'stopped';
          });
          return {
            isAtRest: () => this.pod === 'stopped',
            [Symbol.dispose]: () => {
              timer[Symbol.dispose]();
              this.pod = 'running';
              this.write();
            },
          };
        },
      },
      machine: {
        exclusively: (work) => work(journal),
        prepare: async () => ({ plan: 'the plan' as never, source, target, neededBytes: 0 }),
        copyTo: (to) => {
          this.copies += 1;
          return { runningPass: pass('running', to), stoppedPass: pass('stopped', to) };
        },
        volumeMounts: async () => this.mounts,
        removalText: (place) => `${nameOf(place)} was removed`,
      },
    });
  }

  write(): void {
    const { content, contents, visible } = this.#machine;
    if (this.pod === 'stopped' || this.journal.isSwitching || visible === undefined) return;
    expect(content, `the pod has its last write in ${visible}`).toBe(this.#written.last);
    this.#written.last += '+';
    contents.set(visible, this.#written.last);
  }

  start(step: ConversionTask['step'], conversion = 'first'): Promise<unknown> {
    const task = { kind: 'convert-storage', step, conversion, action: 'UseDisk' } as const;
    this.runner.assign(new Map([['id', task]]));
    return this.runner.run(task, { signal: this.stop.signal, progress: (text) => this.texts.push(text) });
  }

  run(step: ConversionTask['step'], conversion?: string): Promise<unknown> {
    return this.world.run(this.start(step, conversion));
  }

  wait(durationMs: number): Promise<void> {
    return this.world.run(this.world.timers.sleep(durationMs));
  }

  async withdraw(): Promise<void> {
    this.runner.assign(new Map([['other', { kind: 'discard', directory: 'a' }]]));
    await this.wait(100);
  }
}

const cases = [
  { from: directory, to: loop },
  { from: loop, to: disk },
  { from: mount, to: disk },
  { from: directory, to: loop, returns: true },
  { from: mount, to: loop, returns: true },
  { from: loop, to: disk, returns: true },
].flatMap((each) => [true, false].map((hasSystemd) => ({ returns: false, ...each, hasSystemd })));

describe.each(cases)(
  'from $from.kind to $to.kind, and back: $returns, with systemd: $hasSystemd',
  ({ from, hasSystemd, returns, to }) => {
    const [source, target] = returns ? [to, from] : [from, to];

    test.each(['kill', 'reboot', 'error', 'lasting error'])('a %s at any step loses no write', async (fault) => {
      for (let [at, isReached] = [0, true]; isReached; at += 1) {
        const machine = new ModelMachine(from, { hasSystemd });
        const written = { last: 'data' };
        if (returns) await new Agent(machine, from, to, written).run('switch', 'earlier');
        let steps = [
          'copy',
          'switch',
          'remove',
        ] as const satisfies readonly string[] as readonly ConversionTask['step'][];
        const finish = async (agent: Agent): Promise<void> => {
          await agent.journal.recover();
          agent.write();
          for (const step of steps) {
            await agent.start(step);
            steps = steps.slice(1);
          }
        };
        const killed = Promise.withResolvers<void>();
        let calls = 0;
        isReached = false;
        machine.interrupt = () => {
          if (fault === 'lasting error' ? calls++ < at : calls++ !== at) return;
          isReached = true;
          if (fault.endsWith('error')) throw new Error('the disk is full');
          killed.resolve();
          return new Promise<void>(() => undefined);
        };
        const first = new Agent(machine, source, target, written);
        await first.world.run(
          Promise.race([
            killed.promise,
            finish(first).catch((error) => expect(messageOf(error)).toBe('the disk is full')),
          ]),
        );
        machine.interrupt = () => undefined;
        if (fault !== 'kill') machine.reboot();
        const second = new Agent(machine, source, target, written);
        await second.world.run(finish(second));
        machine.reboot();
        await new Agent(machine, source, target).journal.recover();
        expect([machine.visible, [...machine.contents]], `step ${at}`).toEqual([
          nameOf(target),
          [[nameOf(target), written.last]],
        ]);
        expect(JSON.parse(JSON.stringify(machine.record))).toEqual({ current: target });
      }
    });
  },
);

function converting(target: VolumePlace = loop) {
  const machine = new ModelMachine(directory);
  return { machine, agent: new Agent(machine, directory, target) };
}

test('the plan changes nothing, and the pods run until the last pass', async () => {
  const { agent, machine } = converting();
  expect([await agent.run('plan'), machine.record, machine.contents.size]).toEqual([
    'the plan',
    { current: directory },
    1,
  ]);
  await agent.run('copy');
  expect([agent.passes, machine.visible]).toEqual([['running'], 'Directory']);
  agent.duringLastPass = () =>
    expect([agent.pod, agent.gate.isClosed, agent.calls.isClosed]).toEqual(['stopped', true, true]);
  const result = await agent.run('switch');
  expect(result).toEqual({ switchedMs: Math.floor(agent.world.clock.wallMs()) });
  expect([agent.passes, agent.pod, agent.gate.isClosed, machine.isCopyOpen]).toEqual([
    ['running', 'running', 'stopped'],
    'running',
    false,
    false,
  ]);
  expect([await agent.run('switch'), agent.passes.length]).toEqual([result, 3]);
});

test('the target is formatted once, also after a restart, and never for a return', async () => {
  const machine = new ModelMachine(disk);
  const written = { last: 'data' };
  await new Agent(machine, disk, loop, written).run('copy');
  const restarted = new Agent(machine, disk, loop, written);
  await restarted.run('copy');
  await restarted.run('switch');
  await new Agent(machine, loop, disk, written).run('switch', 'return');
  expect([machine.formatted, restarted.copies, machine.visible]).toEqual([['loop'], 1, 'disk']);
});

test('the tasks of conversions run one at a time, and beside those of volumes', async () => {
  const { agent } = converting();
  const tasks = agent.runner.around({
    run: async () => 'another task',
    resourceOf: () => 'a volume',
    report: () => undefined,
    timers: agent.world.timers,
  });
  const plan = { kind: 'convert-storage', step: 'plan', conversion: 'first', action: 'UseDisk' } as const;
  expect([tasks.resourceOf(plan), tasks.resourceOf({ kind: 'discard', directory: 'a' })]).toEqual([
    '/convert-storage',
    'a volume',
  ]);
  expect(
    await agent.world.run(tasks.run(plan, { id: 'a', signal: agent.stop.signal, progress: () => undefined })),
  ).toBe('the plan');
});

test('only the task of its own conversion removes the old data', async () => {
  const { agent, machine } = converting();
  await agent.run('switch');
  await agent.withdraw();
  expect([await agent.run('remove', 'other'), machine.contents.has('Directory')]).toEqual([
    'the old data was already removed',
    true,
  ]);
  machine.mounted = undefined;
  machine.contents.delete('loop');
  await expect(agent.run('remove')).rejects.toThrow('it may be the only copy');
  machine.contents.set('loop', 'data');
  expect([await agent.run('remove'), [...machine.contents.keys()]]).toEqual(['Directory was removed', ['loop']]);
});

test('a cancelled conversion removes its loop file, remembers its disk, and keeps the old data of a return', async () => {
  for (const target of [loop, disk]) {
    const { agent, machine } = converting(target);
    await agent.run('copy');
    await agent.withdraw();
    expect([machine.record, machine.isCopyOpen]).toEqual([
      { current: directory, ...(target === disk && { abandonedDisk: 'disk' }) },
      false,
    ]);
    expect(machine.contents.has(nameOf(target))).toBe(false);
  }
  const machine = new ModelMachine(disk);
  const written = { last: 'data' };
  await new Agent(machine, disk, loop, written).run('switch', 'earlier');
  const back = new Agent(machine, loop, disk, written);
  await back.run('copy');
  await back.withdraw();
  expect(machine.record).toEqual({ current: loop, oldData: expect.objectContaining({ place: disk }) });
  expect(machine.contents.has('disk')).toBe(true);
});

test('a later conversion does not continue the copy of an earlier one', async () => {
  const { agent, machine } = converting();
  await agent.run('copy');
  await agent.run('plan', 'second');
  expect([machine.record.conversion, machine.contents.has('loop')]).toEqual([undefined, false]);
});

test('the pods keep running while a backup or a job does, and tasks that arrive during the switch wait for it', async () => {
  const { agent, machine } = converting();
  const ran: string[] = [];
  const tasks = agent.runner.around({
    async run({ kind }) {
      ran.push(`${kind} in ${machine.visible}`);
      await agent.world.timers.sleep(kind === 'backup' ? 10_000 : 1);
    },
    resourceOf: () => '',
    report: () => undefined,
    timers: agent.world.timers,
  });
  const start = (kind: string) =>
    void tasks.run({ kind } as NodeTask, { id: kind, signal: agent.stop.signal, progress: () => undefined });
  start('backup');
  const switching = agent.start('switch');
  await agent.wait(9_000);
  expect([agent.pod, agent.texts.at(-1)]).toEqual(['running', 'waiting for a backup, a restore or a copy of a volume']);
  agent.obstacle = 'a job';
  await agent.wait(9_000);
  expect([agent.pod, agent.texts.at(-1), agent.passes]).toEqual(['running', 'waiting for a job', []]);
  agent.obstacle = undefined;
  await agent.wait(500);
  for (const kind of ['copy', 'fence', 'check', 'release']) start(kind);
  await agent.world.run(switching);
  await agent.wait(10);
  expect(ran.slice(1)).toEqual(['fence in Directory', 'check in Directory', 'release in Directory', 'copy in loop']);
});

test('a job that starts during the pass before the switch is waited for too', async () => {
  const { agent } = converting();
  const { write } = agent;
  agent.write = () => {
    agent.obstacle = 'a job';
    write.call(agent);
  };
  void agent.start('switch');
  await agent.wait(5_000);
  expect([agent.pod, agent.passes]).toEqual(['running', ['running']]);
});

test.each<[string, (agent: Agent, machine: ModelMachine) => unknown]>([
  ['the pods have not stopped within ten minutes', (agent) => Object.assign(agent, { stopMs: 700_000 })],
  ['a volume is still mounted at /mnt', (agent) => Object.assign(agent, { mounts: ['/mnt'] })],
  ['cancelled', (agent) => Object.assign(agent, { duringLastPass: () => agent.stop.abort(new Error('cancelled')) })],
])('the pods start again where they were after "%s"', async (message, arrange) => {
  const { agent, machine } = converting();
  arrange(agent, machine);
  await expect(agent.run('switch')).rejects.toThrow(message);
  expect([agent.pod, machine.visible, agent.gate.isClosed, agent.calls.isClosed]).toEqual([
    'running',
    'Directory',
    false,
    false,
  ]);
});

test('the volumes do not switch without a copy, if they were unmounted meanwhile, or if the wrong file system is mounted', async () => {
  const machine = new ModelMachine(mount);
  const agent = new Agent(machine, mount, loop);
  await expect(agent.journal.switchOver()).rejects.toThrow('no copy of the volumes is ready');
  await agent.run('copy');
  machine.mounted = undefined;
  await expect(agent.journal.switchOver()).rejects.toThrow('no longer mounted');
  machine.mounted = mount;
  machine.contents.delete('loop');
  await expect(agent.journal.switchOver()).rejects.toThrow('is not that of the volumes');
  expect([machine.visible, machine.atBoot, agent.journal.isSwitching]).toEqual(['Mount', mount, false]);
});

test("a start mounts Berth's own file system, unless an administrator has put something else there", async () => {
  const visibleAfter = async (state: Partial<ModelMachine>, place: VolumePlace = loop) => {
    const machine = Object.assign(new ModelMachine(place), { mounted: undefined }, state);
    machine.contents.set('Directory', 'other');
    await new Agent(machine, place, disk).journal.recover();
    return machine.visible;
  };
  expect(await visibleAfter({})).toBe('loop');
  expect(await visibleAfter({ isDirectoryInPlace: true })).toBe('Directory');
  expect(await visibleAfter({ mounted: disk })).toBe('disk');
  expect(await visibleAfter({}, mount)).toBeUndefined();
});
