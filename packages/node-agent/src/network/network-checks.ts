import { onSharedTick, WorkStatus, type World } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import { readKernelFile } from '../host/kernel-files.ts';
import type { Log } from '../logging/log.ts';
import { foreignChangeReader } from './foreign-changes.ts';
import { ipEvents, KernelMonitor, type NetworkPart, nftEvents } from './kernel-monitor.ts';
import type { KernelTables, NftTool } from './nft-tool.ts';

const tickMs = 1000;
/** The longest time between two checks, and the shortest between two that events cause. */
const checkSeconds = 5;
const fullCheckSeconds = 60;
/** This often, everything is verified as if it had changed. */
const lastResortSeconds = 600;
const allParts: readonly NetworkPart[] = [...nftEvents.parts, ...ipEvents.parts];

/** The parts that may have changed since the last call. The others need no child process. */
export type NetworkChanges = ReadonlySet<NetworkPart>;

export interface NetworkChecksOptions {
  readonly commands: Pick<HostCommands, 'run' | 'startMonitor'>;
  readonly nft: Pick<NftTool, 'tables' | 'noteAltered'>;
  /** Called every five seconds, and earlier after a change. If it rejects, the next call gets the changes again. */
  readonly verify: (tables: KernelTables, changes: NetworkChanges) => Promise<void>;
  /** Like `verify`, but called every minute. */
  readonly verifyAll: (changes: NetworkChanges) => Promise<void>;
  /** The text of `/proc/net/ip_tables_names`. Default: the file is read. */
  readonly readLegacyTables?: () => Promise<string>;
  readonly world: Pick<World, 'failures' | 'timers'>;
  readonly log: Log;
}

/**
 * Schedules the verification of the node's network, which other programs may change. The kernel's events tell which
 * parts need it. A part whose events are not available counts as changed at every check.
 */
export class NetworkChecks implements Disposable {
  readonly #options: NetworkChecksOptions;
  readonly #monitors: readonly KernelMonitor[];
  readonly #timer: Disposable;
  readonly #changes = new Set<NetworkPart>();
  readonly #changesOfMinute = new Set<NetworkPart>();
  #tables: KernelTables = new Set();
  #usesNftables: boolean | undefined;
  #seconds = 0;
  /** When each kind of check last began, in `#seconds`. */
  readonly #last = { check: 0, changed: 0, full: 0, lastResort: 0 };
  readonly #status: WorkStatus;
  /** Stays set until a full check succeeds, so that a shorter check cannot clear its failure. */
  #isFullDue = false;
  #isChecking = false;
  #isClosed = false;

  constructor(options: NetworkChecksOptions) {
    this.#options = options;
    this.#status = new WorkStatus('networkChecks', options);
    const onChange = (parts: readonly NetworkPart[]) => this.#changed(parts);
    const openReader = () => foreignChangeReader((family, table) => this.#altered(family, table));
    this.#monitors = [
      new KernelMonitor({ ...options, source: nftEvents, onChange, openReader }),
      new KernelMonitor({ ...options, source: ipEvents, onChange }),
    ];
    for (const monitor of this.#monitors) monitor.start();
    this.#timer = onSharedTick(options.world.timers, tickMs, () => this.#tick());
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#status[Symbol.dispose]();
    this.#timer[Symbol.dispose]();
    for (const monitor of this.#monitors) monitor[Symbol.dispose]();
  }

  #altered(family: string, table: string): void {
    if (!this.#options.nft.noteAltered(family, table)) return;
    this.#options.log.warn({ family, table }, "another program has changed one of Berth's nftables tables");
    this.#changed(['tables']);
  }

  #changed(parts: readonly NetworkPart[]): void {
    for (const part of parts) {
      // Every pod changes them, and only the full check looks at them.
      if (part !== 'veths') this.#changes.add(part);
      this.#changesOfMinute.add(part);
    }
  }

  #tick(): void {
    this.#seconds += 1;
    const isFull = this.#seconds - this.#last.full >= fullCheckSeconds;
    const last = this.#changes.size > 0 ? this.#last.changed : this.#last.check;
    if (this.#isChecking || (!isFull && this.#seconds - last < checkSeconds)) return;
    this.#isChecking = true;
    this.#last.check = this.#seconds;
    if (isFull) this.#beginFullCheck();
    void this.#status
      .attempt(() => this.#check())
      .finally(() => {
        this.#isChecking = false;
      });
  }

  #beginFullCheck(): void {
    this.#isFullDue = true;
    this.#last.full = this.#seconds;
    const isLastResort = this.#seconds - this.#last.lastResort >= lastResortSeconds;
    for (const monitor of this.#monitors) if (monitor.hasListened || isLastResort) monitor.start();
    if (!isLastResort) return;
    this.#last.lastResort = this.#seconds;
    this.#usesNftables = undefined;
    this.#changed(allParts);
  }

  async #check(): Promise<void> {
    const { nft, verify, verifyAll } = this.#options;
    for (const monitor of this.#monitors) await monitor.reportGap();
    if (await this.#usesLegacyIptables()) this.#changed(['firewall']);
    if (this.#changes.size > 0) this.#last.changed = this.#last.check;
    await consume(this.#changes, async (changes) => {
      // The list is kept, so that a component that is busy now still learns of a missing table at the next check.
      if (changes.has('tables')) this.#tables = await nft.tables();
      if (!this.#isClosed) await verify(this.#tables, changes);
    });
    if (this.#isFullDue && !this.#isClosed) await consume(this.#changesOfMinute, verifyAll);
    this.#isFullDue = false;
  }

  /** Its changes cause no events. The kernel lists a legacy table as soon as any program has used it. */
  async #usesLegacyIptables(): Promise<boolean> {
    const { commands, readLegacyTables = () => readKernelFile('/proc/self/net/ip_tables_names') } = this.#options;
    if (!(await readLegacyTables().catch(() => '')).includes('filter')) return false;
    this.#usesNftables ??= await commands.run('iptables', ['--version']).then(
      (version) => version.includes('nf_tables'),
      () => false,
    );
    return !this.#usesNftables;
  }
}

/** Changes that arrive during the work stay pending, and so do all if it rejects. */
async function consume(pending: Set<NetworkPart>, work: (changes: NetworkChanges) => Promise<void>): Promise<void> {
  const changes = new Set(pending);
  pending.clear();
  try {
    await work(changes);
  } catch (error) {
    for (const part of changes) pending.add(part);
    throw error;
  }
}
