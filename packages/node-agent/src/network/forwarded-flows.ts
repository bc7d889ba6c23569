import { isDeepStrictEqual } from 'node:util';
import type { HostCommands } from '../host/host-commands.ts';
import { dropPersistentFlows, type PersistentFlow } from './connection-tracking.ts';
import { putEntry } from './network-update.ts';
import { isForwardedClient, type ReplicaForwarding } from './replica-forwarding.ts';

type Forwardings = ReadonlyMap<string, ReplicaForwarding | undefined>;

/** Deletes the conntrack entries that would keep a client with a replica that no longer takes connections. */
export class ForwardedFlows {
  /** By Service: its forwarding at the last cleanup, and the one since, if it has changed. */
  readonly #cleaned = new Map<string, ReplicaForwarding>();
  readonly #pending = new Map<string, ReplicaForwarding | undefined>();

  /** Call when the table was replaced: flows may have begun while it was missing. */
  forgetCleanups(): void {
    this.#cleaned.clear();
  }

  /** Call when the kernel has the rules of these Services. */
  applied(forwardings: Forwardings): void {
    for (const [key, forwarding] of forwardings)
      if (forwarding !== undefined || this.#cleaned.has(key) || this.#pending.has(key))
        this.#pending.set(key, forwarding);
  }

  async cleanUp(commands: HostCommands): Promise<void> {
    const pending = [...this.#pending];
    const [owners, released] = [new Map<string, ReplicaForwarding>(), new Set<string>()];
    for (const [key, after] of pending) {
      const before = this.#cleaned.get(key);
      const hasForwarded = [before, after].some((each) => each?.forwarded.length);
      if (!hasForwarded || isDeepStrictEqual(before, after)) continue;
      for (const ip of before?.addresses ?? []) released.add(ip);
      for (const ip of after?.addresses ?? []) owners.set(ip, after as ReplicaForwarding);
    }
    if (owners.size + released.size > 0) await dropPersistentFlows(commands, (flow) => isStale(flow, owners, released));
    for (const [key, forwarding] of pending) {
      putEntry(this.#cleaned, key, forwarding);
      if (this.#pending.get(key) === forwarding) this.#pending.delete(key);
    }
  }
}

function isStale(
  { source, destination, receiver }: PersistentFlow,
  owners: ReadonlyMap<string, ReplicaForwarding>,
  released: ReadonlySet<string>,
): boolean {
  // If the former replica sent the first datagram, those of its client count as replies, which are never translated.
  if (owners.get(source)?.unused.includes(source)) return true;
  const owner = owners.get(destination);
  if (owner === undefined) return released.has(destination) && receiver !== destination;
  if (receiver !== destination) return !owner.receivers.addresses.has(receiver);
  return owner.forwarded.includes(destination) && isForwardedClient(owner, source);
}
