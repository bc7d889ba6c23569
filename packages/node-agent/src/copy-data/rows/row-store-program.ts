// Runs one of `RowCommands` on a store, outside the agent's process. Its arguments are the store's path and the command.
// The first line of its input has the command's input as JSON, and the rows follow.
import type { RowCommands } from './row-commands.ts';
import { RowStore } from './row-store.ts';

/** Values are only compared, so their bytes need not be valid UTF-8. A line without its end was cut off. */
async function* batchesOfLines(): AsyncGenerator<string[]> {
  let rest = '';
  for await (const text of process.stdin.setEncoding('latin1')) {
    const lines = (rest + text).split('\n');
    rest = lines.pop() ?? '';
    if (lines.length > 0) yield lines;
  }
}

const batches = batchesOfLines();
const [header = '', ...firstRows] = ((await batches.next()).value ?? []) as readonly string[];

async function* rows(): AsyncGenerator<readonly string[]> {
  yield firstRows;
  yield* batches;
}

const [path = '', command = ''] = process.argv.slice(2);
using store = new RowStore(path);
const commands: {
  readonly [Name in keyof RowCommands]: (input: RowCommands[Name][0]) => Promise<RowCommands[Name][1]>;
} = {
  load: ({ side, tables }) => store.load(side, tables, rows()),
  compare: async ({ added, renamed }) => ({ renames: store.compare(added, renamed), losses: store.losses() }),
  async attribute({ names }) {
    store.attribute(names);
    return store.losses();
  },
  async excuse({ excusesScripts, names }) {
    store.excuse(names, excusesScripts);
    return store.losses();
  },
};
const input = JSON.parse(Buffer.from(header, 'latin1').toString());
process.stdout.write(JSON.stringify(await commands[command as keyof RowCommands](input)));
