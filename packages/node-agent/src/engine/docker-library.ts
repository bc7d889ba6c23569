import { createRequire, Module } from 'node:module';
import { isBundled, onDemand } from '@berth/world';
import type Docker from 'dockerode';

const require = createRequire(import.meta.url);

/** Puts a placeholder for a module that exports one function into Node's cache. Its first call loads the module. */
function defer(path: string): void {
  if (path in require.cache) return;
  const placeholder = Object.assign(new Module(path), { filename: path, loaded: true });
  placeholder.exports = (...args: unknown[]): unknown => {
    if (require.cache[path] === placeholder) delete require.cache[path];
    return (require(path) as (...args: unknown[]) => unknown)(...args);
  };
  require.cache[path] = placeholder;
}

// dockerode loads an SSH client and a compiler of protocol buffers for BuildKit. Berth uses neither, and the bundle
// contains neither.
if (!isBundled) {
  defer(require.resolve('dockerode/lib/session.js'));
  defer(createRequire(require.resolve('dockerode')).resolve('docker-modem/lib/ssh.js'));
}

export const Dockerode: typeof Docker = onDemand<typeof Docker>(import.meta.url, 'dockerode')();
