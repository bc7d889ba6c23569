export { berthCommand } from './command-line.ts';
export { commandGroups } from './help/command-groups.ts';
export { examplesOf } from './help/examples.ts';
export { processTerminal } from './terminal/terminal.ts';
