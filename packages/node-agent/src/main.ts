import { enableCompileCache } from 'node:module';

enableCompileCache(new URL('../../../node_modules/.cache/berth', import.meta.url).pathname);
const { allowDistantHosts, raisePriority, speedUpImports } = await import('@berth/world');
raisePriority();
speedUpImports();
allowDistantHosts();
const { runAgent } = await import('./run-agent.ts');
await runAgent(process.argv.slice(2));
// Idle connections must not keep the process alive.
process.exit();
