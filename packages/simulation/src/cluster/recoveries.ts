import { resources } from '@berth/api';
import type { Backup } from '@berth/api/backup';
import { restoredClusterChanges } from '@berth/control-plane';
import type { Cluster } from './hosts/cluster.ts';
import type { NodeHost } from './hosts/node-host.ts';
import type { ServerHost } from './hosts/server-host.ts';
import type { Observer } from './invariants/observer.ts';
import { conditionOf } from './invariants/stored-state.ts';
import type { Problem } from './invariants/violation.ts';
import type { Recovery } from './scenario/scenario.ts';
import { consistentCopies, type DatabaseVolume, databaseVolumes } from './volumes/database.ts';
import { DiskEvents } from './volumes/disk-events.ts';
import { PrimaryLoss } from './volumes/primary-loss.ts';
import { signature } from './volumes/server-tasks.ts';

type ClusterRestore = Parameters<typeof restoredClusterChanges>[0];

/** These advance the virtual time, and end at the first violation. */
interface Waits {
  runFor(durationMs: number): Promise<void>;
  until(when: string, problems: () => Iterable<Problem>): Promise<void>;
}

interface Planned extends Recovery {
  /** Absent if no server could save one, which leaves only `berth recover`. */
  snapshot?: readonly Uint8Array[];
}

const sampleMs = 50;
/** The time that the controllers and the nodes get to act on a state. */
const settleMs = 8_000;

/** Carries out the recoveries and restores of a scenario, and checks that no node returns to an earlier history. */
export class Recoveries {
  readonly #cluster: Cluster;
  readonly #observer: Observer;
  readonly #waits: Waits;
  readonly #planned: Planned[] = [];
  /** The number of the recovery that a server's state comes from, or the highest that a node has obeyed. */
  readonly #histories = new Map<ServerHost | NodeHost, number>();

  constructor(cluster: Cluster, observer: Observer, waits: Waits) {
    this.#cluster = cluster;
    this.#observer = observer;
    this.#waits = waits;
  }

  get arePlanned(): boolean {
    return this.#planned.length > 0;
  }

  /** Saves the present state for a restore. */
  plan(recovery: Recovery): void {
    const planned: Planned = { ...recovery };
    this.#planned.unshift(planned);
    this.#save(planned);
  }

  #save(planned: Planned): void {
    const { process, running } = this.#cluster.leader ?? {};
    if (running === undefined || planned.kind === 'recover') return;
    process
      ?.later(0, async () => {
        const pieces: Uint8Array[] = [];
        for await (const piece of running.store.snapshot('local')) pieces.push(Buffer.from(piece));
        planned.snapshot = pieces;
      })
      .catch((error: unknown) => this.#observer.note(() => `the snapshot failed: ${error}`));
  }

  async run(): Promise<void> {
    using _checks = this.#cluster.environment.virtual.timers.every(sampleMs, () => this.#checkSessions());
    const backup = this.#backup();
    const disks = new DiskEvents(this.#cluster, this.#observer, this.#waits.runFor);
    const completed = this.#observer.state.of(resources.backups).list();
    const { volumes } = this.#cluster.environment;
    if (volumes !== undefined) volumes.recoveredBackups = completed.map(({ metadata }) => metadata.uid);
    using _backups = this.#observer.onCommit(() => this.#checkBackups(completed));
    this.#observer.isRecovering = true;
    const [first] = this.#planned;
    if (first?.rescueStep !== undefined)
      await disks.rescueClaim((step) => step === first.rescueStep && this.#save(first));
    for (const planned of this.#planned) {
      if (this.#observer.violation !== undefined) return;
      const candidates = this.#cluster.servers.filter(
        ({ isAbandoned }) => planned.snapshot !== undefined || !isAbandoned,
      );
      const server = candidates[planned.pick % candidates.length] as ServerHost;
      await this.#recover(server, planned, backup);
      await disks.deletePod();
      if (this.#observer.violation === undefined) await this.#returnOthers(server, planned);
    }
    await disks.adoptLatest();
    if (completed.some(({ spec }) => spec.schedule)) await disks.runSchedule();
    await disks.replaceStandbyDisk(this.#planned[0]?.pick ?? 0);
  }

  async #recover(
    server: ServerHost,
    { delaysDatabase, failover, kind, snapshot }: Planned,
    backup: ClusterRestore,
  ): Promise<void> {
    const { nodes, servers } = this.#cluster;
    const observer = this.#observer;
    const keepsNodes = snapshot === undefined || kind !== 'restore';
    const lostNodes = keepsNodes ? [] : nodes;
    const loss =
      keepsNodes && delaysDatabase && failover
        ? new PrimaryLoss(this.#cluster, observer, this.#waits.runFor)
        : undefined;
    if (failover === 'during-a-refresh') await loss?.interruptRefresh();
    observer.note(() => `RECOVERY ${snapshot === undefined ? 'recover' : kind} on ${server.host.name}`);
    observer.recoveries++;
    const volumes = databaseVolumes(observer.state);
    const delayed = nodes.filter(
      ({ host }) => keepsNodes && delaysDatabase && host.name === volumes[0]?.location.nodeName,
    );
    this.#cutPower([...servers, ...lostNodes, ...delayed]);
    await this.#waits.until('after the loss of the servers', () =>
      nodes.flatMap(({ host, running }) => (running?.session.connected ? [problem(`${host.name} has a session`)] : [])),
    );
    for (const each of servers) each.isAbandoned = each !== server;
    this.#histories.set(server, observer.recoveries);
    const recovered =
      snapshot === undefined
        ? server.recover(backup.note)
        : server.restore(
            {
              snapshot: streamOf(snapshot),
              // Without their revocations, the nodes register as if they had joined with a new token.
              amend: (values) =>
                restoredClusterChanges({ ...backup, keepsNodes }, values).filter(
                  (change) => change.kind !== 'put' || change.key.startsWith('/registry/'),
                ),
            },
            backup.note,
          );
    recovered.then(
      () => {
        for (const each of [server, ...lostNodes]) each.start();
      },
      (error: unknown) => observer.crashed('the recovery', error),
    );
    for (const node of delayed) {
      using _copies = loss?.watchCopies();
      await this.#waits.runFor(3 * settleMs);
      this.#checkStandbys(volumes);
      await loss?.failOver();
      node.start();
    }
    await this.#settle('after the recovery', server);
    loss?.checkReturn();
  }

  async #returnOthers(server: ServerHost, { downMs, reboots }: Planned): Promise<void> {
    const { nodes, servers } = this.#cluster;
    const rebooted = nodes.filter(({ host }) => reboots.includes(host.name));
    this.#observer.note(() => `RECOVERY the old servers return, and [${[server.host.name, ...reboots]}] reboot`);
    this.#cutPower([server, ...rebooted]);
    for (const each of [...servers, ...rebooted]) if (each !== server) each.start();
    await this.#waits.runFor(downMs);
    server.start();
    await this.#settle('after the return of the old servers', server);
  }

  #cutPower(hosts: readonly (ServerHost | NodeHost)[]): void {
    for (const each of hosts) {
      // A reboot restarts containers, which the invariants must not take for a missing back-off.
      const isNode = this.#cluster.nodes.some((node) => node === each);
      using _fault = isNode ? this.#observer.faults.begin('power-loss', [each.host.name]) : undefined;
      each.kill();
      each.losePower();
    }
  }

  async #settle(when: string, server: ServerHost): Promise<void> {
    const isReady = ({ host, running }: NodeHost): boolean =>
      running?.session.healthyAddress === server.addresses.gatewayAddress &&
      conditionOf(this.#observer.state.of(resources.nodes).get(host.name), 'Ready')?.status === 'True';
    await this.#waits.until(when, () =>
      this.#cluster.nodes.flatMap((node) =>
        isReady(node) ? [] : [problem(`${node.host.name} is not ready on ${server.host.name}`)],
      ),
    );
    await this.#waits.runFor(settleMs);
  }

  #checkBackups(completed: readonly Backup[]): void {
    const copiesOf = (backup: Backup) =>
      consistentCopies(backup)
        .map(({ snapshot }) => snapshot)
        .join();
    for (const backup of this.#observer.state.of(resources.backups).list()) {
      const before = completed.find(({ metadata }) => metadata.uid === backup.metadata.uid);
      if (before?.status?.phase === 'Completed' && ![copiesOf(before), ''].includes(copiesOf(backup)))
        this.#observer.fail(27, `the completed backup ${backup.metadata.name} has other data now`);
    }
  }

  #checkStandbys(before: readonly DatabaseVolume[]): void {
    for (const [index, { standby }] of databaseVolumes(this.#observer.state).entries()) {
      const latest = before[index]?.standby?.complete;
      if (latest && standby?.complete && standby.spare === latest.directory && standby.complete.asOfMs < latest.asOfMs)
        this.#observer.fail(29, `a failover would discard the latest standby copy ${latest.directory}`);
    }
  }

  #checkSessions(): void {
    for (const node of this.#cluster.nodes) {
      const server = this.#cluster.servers.find(
        ({ addresses }) => addresses.gatewayAddress === node.running?.session.server,
      );
      if (server === undefined) continue;
      const [obeyed = 0, history = 0] = [node, server].map((each) => this.#histories.get(each));
      if (history < obeyed)
        this.#observer.fail(26, `${node.host.name} has returned to the abandoned ${server.host.name}`);
      this.#histories.set(node, history);
    }
  }

  /** The volumes come from the first backup of the database. Only the parts that a restore reads are modelled. */
  #backup(): ClusterRestore {
    const observer = this.#observer;
    const { virtual } = this.#cluster.environment;
    const backup = observer.state
      .of(resources.backups)
      .list()
      .find((each) => consistentCopies(each).length > 0);
    return {
      target: { access: { url: '/backups' }, named: (name: string) => ({ name, signature: () => signature }) },
      entry: backup?.metadata ?? {},
      manifest: { volumes: backup === undefined ? [] : consistentCopies(backup), namespaces: {} },
      world: { clock: virtual.clock, random: virtual.randomOf('restores') },
      note: (text: string) => observer.note(() => `RECOVERY ${text}`),
    } as unknown as ClusterRestore;
  }
}

function problem(message: string): Problem {
  return { invariant: 26, message };
}

async function* streamOf(pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* pieces;
}
