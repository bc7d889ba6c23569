import { unreachable } from '@berth/api';
import { agentParts } from '@berth/node-agent';
import type { Cluster } from './hosts/cluster.ts';
import type { ClusterHost } from './hosts/environment.ts';
import type { Observer } from './invariants/observer.ts';
import { databaseHost, type Fault } from './scenario/scenario.ts';
import { databaseVolumes } from './volumes/database.ts';

/** Begins and ends faults. Several faults may act on one host at a time. */
export class FaultInjector {
  readonly #cluster: Cluster;
  readonly #observer: Observer;
  /** The number of faults that hold each state of each host. */
  readonly #holders = new Map<string, number>();
  readonly #lasting = new DisposableStack();
  /** The nodes that a lasting fault keeps from all servers. */
  readonly lostNodes: Set<string> = new Set();
  /** The number of faults that will end by themselves. */
  temporary = 0;
  hasLasting = false;

  constructor(cluster: Cluster, observer: Observer) {
    this.#cluster = cluster;
    this.#observer = observer;
  }

  /** Without `forMs`, the fault lasts until `heal`. */
  inject(fault: Fault, forMs: number | undefined): void {
    const leader = (this.#cluster.leader ?? this.#cluster.servers[0])?.host.name ?? '';
    const [data] = databaseVolumes(this.#observer.state);
    const aliases: Record<string, string> = { leader, [databaseHost]: data?.location.nodeName ?? 'node-1' };
    const names = 'hosts' in fault ? fault.hosts.map((name) => aliases[name] ?? name) : [];
    const description = (): string => `${JSON.stringify(fault)} on [${names}]`;
    const undo = new DisposableStack();
    this.#observer.note(() => `FAULT ${description()}`);
    const isOnLeader = fault.kind === 'kill-after-writes' || fault.kind === 'transfer-leadership';
    undo.use(this.#observer.faults.begin(fault.kind, isOnLeader ? [leader] : names));
    this.#begin(fault, names, undo);
    undo.defer(() => this.#observer.note(() => `HEALED ${description()}`));
    if (forMs === undefined) {
      this.hasLasting = true;
      this.#lasting.use(undo);
      for (const { host } of this.#cluster.nodes) if (names.includes(host.name)) this.lostNodes.add(host.name);
      return;
    }
    this.temporary++;
    this.#cluster.environment.virtual.timers.after(forMs, () => {
      undo.dispose();
      this.temporary--;
    });
  }

  heal(): void {
    this.#lasting.dispose();
    this.lostNodes.clear();
  }

  #begin(fault: Fault, names: readonly string[], undo: DisposableStack): void {
    const cluster = this.#cluster;
    const isNamed = ({ host }: ClusterHost): boolean => names.includes(host.name);
    const [servers, nodes] = [cluster.servers.filter(isNamed), cluster.nodes.filter(isNamed)];
    const hosts: readonly ClusterHost[] = [...servers, ...nodes];
    const hold = <T extends ClusterHost>(targets: readonly T[], set: (target: T, isOn: boolean) => void): void => {
      for (const target of targets) this.#hold(`${fault.kind} ${target.host.name}`, undo, (isOn) => set(target, isOn));
    };
    const add = <T>(targets: readonly T[], amount: number, change: (target: T, by: number) => unknown): void => {
      for (const target of targets) {
        change(target, amount);
        undo.defer(() => void change(target, -amount));
      }
    };
    switch (fault.kind) {
      case 'kill':
        for (const target of hosts) this.#stop(target, undo);
        return;
      case 'power-loss':
        for (const target of hosts) this.#cutPower(target, undo);
        return;
      case 'pause':
        for (const { process } of hosts) undo.use(process?.pause());
        return;
      case 'skew':
        add(hosts, fault.skewMs, ({ host }, by) => Object.assign(host, { skewMs: host.skewMs + by }));
        return;
      case 'cut':
        this.#cut(fault, names, undo);
        return;
      case 'slow-link':
        for (const { host } of hosts) undo.use(cluster.environment.network.limit(host, fault.mbitPerSecond));
        return;
      case 'slow-cpu':
        add(
          servers,
          cluster.environment.scenario.settings.cpuFactor * (fault.factor - 1),
          ({ host: { cpu } }, by) => cpu && Object.assign(cpu, { factor: cpu.factor + by }),
        );
        return;
      case 'slow-disk':
        add(servers, fault.delayMs, ({ disk }, by) => Object.assign(disk, { extraSyncMs: disk.extraSyncMs + by }));
        return;
      case 'lagging-cache':
      case 'stalling-cache': {
        const field = fault.kind === 'lagging-cache' ? 'watchDelayMs' : 'watchStallMs';
        add(servers, fault.delayMs, ({ storeFaults: all }, by) => Object.assign(all, { [field]: all[field] + by }));
        return;
      }
      case 'full-disk':
        hold(servers, ({ disk }, isFull) => Object.assign(disk, { isFull }));
        return;
      case 'full-volume-disk':
        hold(nodes, ({ host }, isAlmostFull) =>
          Object.assign(cluster.environment.volumes?.disks.get(host.name) ?? {}, { isAlmostFull }),
        );
        return;
      case 'lost-answers':
        hold(servers, ({ storeFaults }, losesAnswers) => Object.assign(storeFaults, { losesAnswers }));
        return;
      case 'rejected-writes':
        hold(servers, ({ storeFaults }, rejectsWrites) => Object.assign(storeFaults, { rejectsWrites }));
        return;
      case 'engine-down':
        hold(nodes, ({ engine }, isDown) => engine.setResponding(!isDown));
        return;
      case 'kill-after-writes':
        this.#killAfterWrites(fault.writes, undo);
        return;
      case 'kill-container':
      case 'crash-loop':
      case 'fail-probe':
        this.#breakContainer(fault, undo);
        return;
      case 'transfer-leadership':
        cluster.transferLeadership();
        return;
      default:
        unreachable(fault);
    }
  }

  /** Sets a state with its first holder, and resets it when the last holder ends. */
  #hold(state: string, undo: DisposableStack, set: (isOn: boolean) => void): void {
    const count = (by: number): number => {
      const holders = (this.#holders.get(state) ?? 0) + by;
      this.#holders.set(state, holders);
      return holders;
    };
    if (count(1) === 1) set(true);
    undo.defer(() => {
      if (count(-1) === 0) set(false);
    });
  }

  #stop(target: ClusterHost, undo: DisposableStack): void {
    this.#hold(`stopped ${target.host.name}`, undo, (isStopped) => (isStopped ? target.kill() : target.start()));
  }

  #cutPower(target: ClusterHost, undo: DisposableStack): void {
    const power = new DisposableStack();
    // The host goes down before its process, and comes up before it.
    this.#hold(`unpowered ${target.host.name}`, power, (isOff) => {
      target.host.isUp = !isOff;
    });
    this.#stop(target, undo);
    undo.use(power);
    target.losePower();
  }

  #cut({ from, only, port }: Extract<Fault, { kind: 'cut' }>, names: readonly string[], undo: DisposableStack): void {
    const { environment, nodes, servers } = this.#cluster;
    const group: readonly ClusterHost[] = { servers, nodes, all: [...servers, ...nodes] }[from];
    const others = group.map(({ host }) => host.name).filter((name) => !names.includes(name));
    if (only !== 'incoming') undo.use(environment.network.cut({ from: names, to: others, port }));
    if (only !== 'outgoing') undo.use(environment.network.cut({ from: others, to: names, port }));
  }

  #killAfterWrites(writes: number, undo: DisposableStack): void {
    let left = writes;
    undo.use(
      this.#observer.onCommit((changes) => {
        const { leader } = this.#cluster;
        if (changes.length === 0 || --left !== 0 || leader === undefined) return;
        this.#observer.note(() => `FAULT kills ${leader.host.name}`);
        this.#stop(leader, undo);
      }),
    );
  }

  #breakContainer({ kind, pick }: Extract<Fault, { pick: number }>, undo: DisposableStack): void {
    const running = this.#cluster.nodes.flatMap(({ engine }) =>
      engine.containers.flatMap(({ id, labels, name, state }) =>
        state.kind === 'running' && name.startsWith('berth_main_') ? [{ engine, id, labels }] : [],
      ),
    );
    const target = running[pick % running.length];
    if (target === undefined) return;
    const { engine, id, labels } = target;
    const mark = (set: Set<string>, item: string): void => {
      set.add(item);
      undo.defer(() => void set.delete(item));
    };
    if (kind === 'crash-loop') mark(engine.crashingPods, agentParts.parseIdentity(labels)?.uid ?? '');
    if (kind === 'fail-probe') mark(engine.failingProbes, id);
    else engine.killContainer(id);
  }
}
