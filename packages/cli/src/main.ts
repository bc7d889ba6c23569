import { enableCompileCache } from 'node:module';

// Enable the compile cache before loading anything else. Worker threads and child processes inherit the variable.
if (!process.env['NODE_COMPILE_CACHE']) {
  const directory = (await import('./compile-cache-directory.ts')).compileCacheDirectory();
  if (directory !== undefined) {
    process.env['NODE_COMPILE_CACHE'] = directory;
    enableCompileCache(directory);
  }
}

// The included Node.js has Temporal, but other builds may lack it, such as those of Homebrew.
if (!('Temporal' in globalThis)) await import('temporal-polyfill/global');

const args = process.argv.slice(2);
const bundle = import.meta.url.endsWith('.ts') ? await (await import('./command-cache.ts')).bundleFor(args) : undefined;
if (bundle === undefined) {
  const { allowDistantHosts, speedUpImports } = await import('@berth/world');
  speedUpImports();
  allowDistantHosts();
  const { runService } = await import('./services.ts');
  if (!(await runService(args))) await (await import('./command-line.ts')).runCommandLine(args);
} else {
  bundle.allowDistantHosts();
  await bundle.runCommandLine(args);
}
