import { type ModuleHooks, registerHooks } from 'node:module';

/** A text replacement. `find` occurs exactly once in the file. */
export interface Patch {
  /** Below `packages/`. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

export const packageUrl = (file: string): URL => new URL(`../../packages/${file}`, import.meta.url);

/**
 * Applies the patches while Node loads the modules, so no source file is written. With a `query`, it changes only the
 * module that is imported with that query and its relative imports, which become separate instances.
 */
export function patchSources(patches: readonly Patch[], query = ''): ModuleHooks {
  const patchesByUrl = Map.groupBy(patches, ({ file }) => packageUrl(file).href + query);
  return registerHooks({
    resolve(specifier, context, next) {
      const isOwn = context.parentURL?.endsWith(query) === true && specifier.startsWith('.');
      return next(isOwn ? specifier + query : specifier, context);
    },
    load(url, context, next) {
      const [loaded, own] = [next(url, context), patchesByUrl.get(url)];
      return own === undefined ? loaded : { ...loaded, source: own.reduce(patched, String(loaded.source)) };
    },
  });
}

export function patched(source: string, { file, find, replace }: Patch): string {
  const parts = source.split(find);
  if (parts.length !== 2) throw new Error(`${file} contains "${find}" ${parts.length - 1} times; expected once`);
  return parts.join(replace);
}
