import { readFileSync } from 'node:fs';
import { onSharedTick, type World, writeFileAtomicallySync } from '@berth/world';
import { loadKubeconfig } from '../client/kubeconfig.ts';
import { localKubeconfig } from './local-kubeconfig.ts';

export interface KubeconfigCopyOptions {
  /** The admin kubeconfig of a server, which rewrites it when its certificate or the CA changes. */
  readonly from: string;
  readonly to: string;
  /** The cluster name and server address to write into the copy. */
  readonly name: string;
  readonly server: string;
  readonly world: Pick<World, 'timers'>;
  /** Called with the CA bundle (PEM) whenever the file changes. */
  onChange(ca: string): void;
}

const pollIntervalMs = 500;

/** Keeps the local cluster's kubeconfig in sync with the server's admin kubeconfig. */
export function followKubeconfig({ from, name, onChange, server, to, world }: KubeconfigCopyOptions): Disposable {
  let known = readFileSync(from, 'utf8');
  return onSharedTick(world.timers, pollIntervalMs, () => {
    const text = textOf(from);
    if (text === undefined || text === known) return;
    writeFileAtomicallySync(to, localKubeconfig(text, { name, server }));
    onChange(loadKubeconfig(to).ca ?? '');
    known = text;
  });
}

/** Undefined while its machine is powered off. */
function textOf(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
}
