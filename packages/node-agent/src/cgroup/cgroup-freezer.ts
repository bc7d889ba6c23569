import { closeSync, openSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import type { CgroupDirectory } from './cgroups.ts';

/** While a cgroup is `freezing`, some of its processes are stopped already. A removed cgroup is `gone`. */
export type FreezerState = 'thawed' | 'freezing' | 'frozen' | 'gone';

/** The freezer of one container. */
export interface Freezer {
  /** With cgroup v1, a process can wait for one that is frozen already, so that the cgroup stays `freezing`. */
  readonly canStick: boolean;
  state(): FreezerState;
  /** Does nothing if the cgroup is gone. */
  set(state: 'frozen' | 'thawed'): void | Promise<void>;
}

const versions = {
  1: { control: 'freezer.state', frozen: 'FROZEN', thawed: 'THAWED' },
  2: { control: 'cgroup.freeze', frozen: '1', thawed: '0' },
} as const;
const v1States: Readonly<Record<string, FreezerState>> = { FROZEN: 'frozen', FREEZING: 'freezing', THAWED: 'thawed' };

/** The file that controls the freezer of the cgroup, and the words that it takes. */
export function freezerControl({ path, version }: CgroupDirectory): Record<'file' | 'frozen' | 'thawed', string> {
  const { control, frozen, thawed } = versions[version];
  return { file: join(path, control), frozen, thawed };
}

/**
 * The freezer of a cgroup (v1 or v2). It keeps its files open and calls the kernel synchronously, so a thaw waits for
 * nothing. It never acts on a later cgroup with the same path.
 */
export class CgroupFreezer implements Freezer, Disposable {
  readonly #version: 1 | 2;
  readonly #control: number | undefined;
  readonly #events: number | undefined;

  /** `cgroup` is undefined for a container that does not run. */
  constructor(cgroup: CgroupDirectory | undefined) {
    const open = (name: string, flags: string) => cgroup && unlessGone(() => openSync(join(cgroup.path, name), flags));
    this.#version = cgroup?.version ?? 1;
    this.#control = open(versions[this.#version].control, 'r+');
    this.#events = this.#version === 2 ? open('cgroup.events', 'r') : undefined;
  }

  [Symbol.dispose](): void {
    for (const file of [this.#control, this.#events]) if (file !== undefined) closeSync(file);
  }

  get canStick(): boolean {
    return this.#version === 1;
  }

  state(): FreezerState {
    const control = read(this.#control);
    if (this.#version === 1 || control === '') return v1States[control] ?? 'gone';
    if (/^frozen 1$/m.test(read(this.#events))) return 'frozen';
    return control === versions[2].frozen ? 'freezing' : 'thawed';
  }

  set(state: 'frozen' | 'thawed'): void {
    const file = this.#control;
    if (file !== undefined) unlessGone(() => writeSync(file, versions[this.#version][state], 0));
  }
}

/** Empty if the cgroup is gone. */
function read(file: number | undefined): string {
  const buffer = Buffer.alloc(128);
  const length = file === undefined ? 0 : unlessGone(() => readSync(file, buffer, 0, buffer.length, 0));
  return buffer.toString('latin1', 0, length ?? 0).trim();
}

function unlessGone<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    if (['ENOENT', 'ENODEV'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}
