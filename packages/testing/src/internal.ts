export { resourceUsage, serverStarts, startingServer, type Usage } from './resource-usage.ts';
