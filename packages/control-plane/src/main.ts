import { enableCompileCache } from 'node:module';

// Enable the compile cache before loading anything else, to speed up later starts.
enableCompileCache(new URL('../../../node_modules/.cache/berth', import.meta.url).pathname);
const { allowDistantHosts, raisePriority, speedUpImports } = await import('@berth/world');
raisePriority();
speedUpImports();
allowDistantHosts();
const { runServer } = await import('./server-process.ts');
await runServer(process.argv.slice(2));
