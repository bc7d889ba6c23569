import { enableCompileCache } from 'node:module';

// Enable the compile cache before loading anything else. Worker threads and child processes inherit the variable.
process.env['NODE_COMPILE_CACHE'] ??= new URL('../../../node_modules/.cache/berth', import.meta.url).pathname;
enableCompileCache(process.env['NODE_COMPILE_CACHE']);

(await import('@berth/world')).speedUpImports();
const args = process.argv.slice(2);
const { runService } = await import('./services.ts');
if (!(await runService(args))) await (await import('./command-line.ts')).runCommandLine(args);
