import { databaseClaims } from '../scenario/scenario.ts';
import type { Directory, Mount } from '../volumes/node-disk.ts';
import { type Content, describeContent, type VolumeWorld } from '../volumes/volume-world.ts';
import type { Observer } from './observer.ts';

interface Written {
  readonly node: string;
  readonly mount: Mount;
  /** The node on which pods have since written to another directory of the volume. */
  successor?: string;
  outdatedWrites: number;
}

/** The writes of 5 s, in which a node's report has to reach the leader, and the pod has to stop. */
const outdatedWritesMax = 50;

/** Follows the directories that the database has written to. It does not use the stored state, which can go back. */
export class DataChecks {
  readonly #observer: Observer;
  readonly #world: VolumeWorld;
  readonly #written = new Map<Directory, Written>();
  /** The contents that pods have continued from, by volume. */
  readonly #continued = new Map<string, Set<Content | undefined>>();

  constructor(observer: Observer, world: VolumeWorld) {
    this.#observer = observer;
    this.#world = world;
  }

  writing(node: string, mount: Mount): void {
    if (!databaseClaims.some((name) => name === mount.claim)) return;
    const { directory } = mount;
    const known = this.#written.get(directory);
    this.#continued.set(
      mount.volume,
      (this.#continued.get(mount.volume) ?? new Set<Content | undefined>()).add(directory.content),
    );
    if (known === undefined) {
      for (const other of this.#written.values()) if (other.mount.volumeUid === mount.volumeUid) other.successor = node;
      this.#written.set(directory, { node, mount, outdatedWrites: 0 });
    } else if (known.successor !== undefined && !mount.isAdopted) {
      const areConnected = [node, known.successor].every((name) => {
        const ports = this.#world.agents.get(name)?.ports;
        return ports?.process.isAlive && ports.session.healthyAddress !== undefined;
      });
      known.outdatedWrites = areConnected ? known.outdatedWrites + 1 : 0;
      if (known.outdatedWrites > outdatedWritesMax)
        this.#observer.fail(
          28,
          `a pod runs on ${mount.name}, although ${known.successor} has later data of claim ${mount.claim}`,
        );
    }
  }

  check(): void {
    if (this.#observer.objects.isTearingDown) return;
    for (const [directory, { mount, node }] of this.#written) {
      // The claims of a pod have the same contents, so only the volume's own directories count.
      const present = [...this.#world.disks.values()].flatMap(({ detached, directories }) => [
        ...[...directories].flatMap(([name, each]) => (name.startsWith(mount.volume) ? each : [])),
        ...detached,
      ]);
      if (present.includes(directory)) continue;
      const { content } = directory;
      if (!this.#continued.get(mount.volume)?.has(content) && !present.some((each) => each.content === content))
        this.#observer.fail(27, `${node} has destroyed ${mount.name}, the only copy of ${describeContent(content)}`);
      this.#written.delete(directory);
    }
  }
}
