import { readFile } from 'node:fs/promises';
import type { RefusedFlow } from '@berth/api';
import type { DeniedFlow } from '@berth/api/network-policy';
import { type World, writeFileAtomically } from '@berth/world';
import { deniedFlowSeconds } from '../policy/policy-ruleset.ts';
import { placeholderOf } from './placeholder-addresses.ts';
import type { SealedSandbox } from './sealed-sandboxes.ts';

/** Further names of a namespace get a placeholder too, but a report shows only that address. */
const namesMax = 2048;
/** Further flows of a namespace are not recorded. */
const flowsMax = 4096;
const retentionMs = deniedFlowSeconds * 1000;

type RecordedFlow = Omit<RefusedFlow, 'secondsAgo'> & { readonly lastMs: number };

interface NamespaceRecords {
  /** By their placeholder address. */
  readonly names: Map<string, string>;
  readonly flows: Map<string, RecordedFlow>;
  usedMs: number;
}

type SavedRecords = readonly [uid: string, names: [string, string][], flows: [string, RecordedFlow][], usedMs: number];

/** The outside names and the refused flows of each sealed namespace, by its UID. They outlast their pods by an hour. */
export class RefusalRecords {
  readonly #file: string;
  readonly #clock: World['clock'];
  readonly #namespaces = new Map<string, NamespaceRecords>();
  #saving: Promise<void> = Promise.resolve();

  /** `file` carries the records over a restart of the agent. */
  constructor(file: string, clock: World['clock']) {
    this.#file = file;
    this.#clock = clock;
  }

  async load(): Promise<void> {
    const saved = await readFile(this.#file, 'utf8')
      .then((text) => JSON.parse(text) as readonly SavedRecords[])
      .catch(() => []);
    for (const [uid, names, flows, usedMs] of saved)
      this.#namespaces.set(uid, { names: new Map(names), flows: new Map(flows), usedMs });
  }

  /** A failed write loses only the records of an agent that restarts right now. */
  save(): Promise<void> {
    if (this.#namespaces.size === 0) return this.#saving;
    const saved = [...this.#namespaces].map(
      ([uid, { names, flows, usedMs }]): SavedRecords => [uid, [...names], [...flows], usedMs],
    );
    const bytes = Buffer.from(JSON.stringify(saved));
    this.#saving = this.#saving.then(() => writeFileAtomically(this.#file, bytes)).catch(() => undefined);
    return this.#saving;
  }

  placeholderFor(namespaceUid: string, name: string): string {
    const { names } = this.#of(namespaceUid);
    const address = placeholderOf(name, names);
    if (names.size < namesMax) names.set(address, name);
    return address;
  }

  /** Takes what the kernel lists for a sandbox. A flow replaces its earlier record. */
  take({ id, namespaceUid, service }: SealedSandbox, listed: readonly Omit<DeniedFlow, 'direction'>[]): void {
    const { flows, names } = this.#of(namespaceUid);
    const nowMs = this.#clock.wallMs();
    for (const [key, { lastMs }] of flows) if (nowMs - lastMs > retentionMs) flows.delete(key);
    for (const { secondsAgo, ...flow } of listed) {
      const key = [id, flow.destination, flow.protocol, flow.port].join(' ');
      const named = { sourceName: service, destinationName: names.get(flow.destination) ?? flow.destination };
      if (flows.size < flowsMax || flows.has(key))
        flows.set(key, { ...flow, ...named, direction: 'egress', lastMs: nowMs - secondsAgo * 1000 });
    }
  }

  flowsOf(namespaceUid: string): readonly RefusedFlow[] {
    const nowMs = this.#clock.wallMs();
    return [...(this.#namespaces.get(namespaceUid)?.flows.values() ?? [])]
      .filter(({ lastMs }) => nowMs - lastMs <= retentionMs)
      .map(({ lastMs, ...flow }) => ({ ...flow, secondsAgo: Math.round((nowMs - lastMs) / 1000) }));
  }

  /** Forgets the namespaces that have had no sandbox for an hour. */
  prune(sandboxes: readonly SealedSandbox[]): void {
    for (const { namespaceUid } of sandboxes) this.#of(namespaceUid);
    for (const [uid, { usedMs }] of this.#namespaces)
      if (this.#clock.wallMs() - usedMs > retentionMs) this.#namespaces.delete(uid);
  }

  #of(namespaceUid: string): NamespaceRecords {
    const records = this.#namespaces.get(namespaceUid) ?? { names: new Map(), flows: new Map(), usedMs: 0 };
    records.usedMs = this.#clock.wallMs();
    this.#namespaces.set(namespaceUid, records);
    return records;
  }
}
