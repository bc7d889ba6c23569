// Hooks for Node's module loader. A worker thread receives these functions as text, because it may start after their
// file has been replaced. They must therefore use nothing outside their own bodies.
import type { ModuleHooks } from 'node:module';

/**
 * Resolves the imports of Berth's own modules without the file system. Node would look for links and for the nearest
 * `package.json` for each of them, which is a third of the time to load. `root` is the URL of `packages/`.
 */
export function resolveDirectly(root: string): ModuleHooks {
  const packages = new Map<string, { readonly url: string }>();
  return process.getBuiltinModule('node:module').registerHooks({
    resolve(specifier, context, next) {
      const { parentURL = '' } = context;
      const isOwn = parentURL.startsWith(root) && !parentURL.includes('/node_modules/', root.length - 1);
      if (!isOwn) return next(specifier, context);
      const format = specifier.endsWith('.ts') ? 'module-typescript' : specifier.endsWith('.js') ? 'module' : undefined;
      if (specifier.startsWith('.') && format !== undefined && parentURL.endsWith(specifier.slice(-3)))
        return { url: new URL(specifier, parentURL).href, format, shortCircuit: true };
      if (!specifier.startsWith('@berth/')) return next(specifier, context);
      const resolved = packages.get(specifier) ?? next(specifier, context);
      packages.set(specifier, resolved);
      return { ...resolved, shortCircuit: true };
    },
  });
}

/** File descriptors by URL. */
export type OpenFiles = Readonly<Record<string, number>>;

/** For a package: loads the files of the bundle through their descriptors instead of their paths. */
export function readOpenFiles(files: OpenFiles): ModuleHooks {
  const { fstatSync, readSync } = process.getBuiltinModule('node:fs');
  return process.getBuiltinModule('node:module').registerHooks({
    resolve(specifier, context, next) {
      const url = specifier.startsWith('.') ? new URL(specifier, context.parentURL).href : specifier;
      return files[url] === undefined ? next(specifier, context) : { url, format: 'module', shortCircuit: true };
    },
    load(url, context, next) {
      const descriptor = files[url];
      if (descriptor === undefined) return next(url, context);
      // Threads share the descriptor, so its own position cannot be used.
      const bytes = Buffer.allocUnsafe(fstatSync(descriptor).size);
      const source = bytes.toString('utf8', 0, readSync(descriptor, bytes, 0, bytes.length, 0));
      return { format: 'module', source, shortCircuit: true };
    },
  });
}
