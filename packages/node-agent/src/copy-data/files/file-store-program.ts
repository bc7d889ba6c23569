// Runs one of `FileCommands`, outside the agent's process. Its arguments are the path of a store and the command, and its
// input is that of the command as JSON.
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import type { FileCommands } from './file-commands.ts';
import { FileStore, mayBeSqlite } from './file-store.ts';
import { pathOfText, textOfPath, VolumeTree } from './volume-tree.ts';

const [storePath = '', command = ''] = process.argv.slice(2);

const commands: { readonly [Name in keyof FileCommands]: (input: FileCommands[Name][0]) => FileCommands[Name][1] } = {
  survey({ markers, root }) {
    using tree = new VolumeTree(root);
    const survey = { files: 0, marked: [] as string[], sqlite: [] as string[] };
    tree.walk((path, facts) => {
      if (facts.isFile()) survey.files += 1;
      if (markers.includes(basename(path))) survey.marked.push(textOfPath(path));
      if (mayBeSqlite(facts.size) && tree.isSqlite(path)) survey.sqlite.push(textOfPath(path));
    });
    return survey;
  },
  compare(input) {
    using before = new VolumeTree(input.before);
    using after = new VolumeTree(input.after);
    using store = new FileStore(storePath);
    return store.compare({ before, after }, input);
  },
  attribute(input) {
    using before = new VolumeTree(input.before);
    using after = new VolumeTree(input.after);
    using store = new FileStore(storePath);
    store.attribute({ before, after });
    return store.losses();
  },
  excuse({ excusesScripts, root }) {
    using tree = new VolumeTree(root);
    using store = new FileStore(storePath);
    store.excuse(tree, excusesScripts);
    return store.losses();
  },
  clone({ paths, root, to }) {
    using tree = new VolumeTree(root);
    return paths.filter((path, index) => {
      for (const suffix of ['-wal', '-journal']) tree.clone(pathOfText(path + suffix), `${to}/${index}${suffix}`);
      return tree.clone(pathOfText(path), `${to}/${index}`);
    });
  },
};

process.stdout.write(JSON.stringify(commands[command as keyof FileCommands](JSON.parse(readFileSync(0, 'utf8')))));
