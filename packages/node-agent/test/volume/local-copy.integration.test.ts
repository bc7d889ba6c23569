// Requires: root
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { HostCommands } from '../../src/host/host-commands.ts';
import { LocalCopy } from '../../src/volume/capture/local-copy.ts';

/** The `date` of uutils 0.8 ignores the width in `%3N`. A scan calls `sync` just before it lists the files. */
const programs = `
date() { command date "$(echo "$1" | sed 's/%[1-8]N/%N/')"; }
sync() { echo 1 >"$source/rows"; command sync "$source/rows"; }
`;

test('a file that is written during a scan is copied again, also with the date of uutils', async () => {
  await using directory = await temporaryDirectory('local-copy');
  const place = { name: 'data', source: join(directory.path, 'data'), workDirectory: join(directory.path, 'work/1') };
  mkdirSync(place.source);
  const host = new HostCommands(undefined);
  let prefix = programs;
  const startOnHost: HostCommands['startOnHost'] = (program, args) =>
    host.startOnHost(
      program,
      args.map((arg, at) => (args[at - 1] === '-c' ? prefix + arg : arg)),
    );
  const step = { mode: 'urgent', signal: new AbortController().signal } as const;
  const copy = await LocalCopy.open({ startOnHost }, [place], step.signal);
  await copy.scan(step);
  await copy.remember(step);
  prefix = '';
  expect(await copy.scan(step)).toMatchObject({ state: 'recent' });
});
