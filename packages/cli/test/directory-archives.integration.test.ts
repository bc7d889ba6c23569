import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { packDirectory } from '../src/volume/directory-packing.ts';
import { unpackDirectory } from '../src/volume/directory-unpacking.ts';

function setUp() {
  const root = mkdtempSync(join(tmpdir(), 'with spaces '));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const [source, copy] = [join(root, 'source'), join(root, 'copy')];
  for (const path of [source, copy]) mkdirSync(path);
  const shell = (script: string, cwd = source, input?: Buffer) => execFileSync('sh', ['-ec', script], { cwd, input });
  shell(`mkdir -p sub/empty; echo text >rows; : >none; head -c 900000 /dev/urandom >sub/größe-${'x'.repeat(120)}
ln rows sub/hard; ln -s ./rows link; ln -s /absent/größe absolute; chmod 2750 sub; find . -exec touch -hd 2020-02-03 {} +`);
  const listing = (cwd: string) =>
    shell("find . -printf '%p %y %m %n %Ts %l\\n' | sort; find . -type f -exec sha1sum {} + | sort", cwd).toString(
      'latin1',
    );
  return { copy, listing, root, shell, source };
}

test('tar unpacks the archive of a directory', async () => {
  const { copy, listing, shell, source } = setUp();
  shell('tar -xpf -', copy, await buffer(packDirectory(source)));
  expect(listing(copy)).toBe(listing(source));
});

test.each(['gnu', 'posix'])('an archive in the format %s is unpacked', async (format) => {
  const { copy, listing, shell, source } = setUp();
  shell(`: >"$(printf 'a\\377')"; : >"$(printf 'a\\376')"; ln -s "$(printf 'a\\377')" odd`);
  await unpackDirectory(Readable.from([shell(`tar --format=${format} -cf - .`)]), copy);
  expect(listing(copy)).toBe(listing(source));
});

test('packing fails for a file that changes, and for a name that is not UTF-8', async () => {
  const { shell, source } = setUp();
  const changing = packDirectory(source, (entry) => {
    if (entry.name === './rows') appendFileSync(join(source, 'rows'), 'more');
    return entry;
  });
  await expect(buffer(changing)).rejects.toThrow('rows changed while it was read');
  shell(`: >"$(printf 'a\\377')"`);
  await expect(buffer(packDirectory(source))).rejects.toThrow('is not UTF-8');
});

test('unpacking writes nothing outside its directory, and fails with its source', async () => {
  const { copy, root, shell } = setUp();
  shell('ln -s .. exit');
  for (const names of ["--transform 's,^,../,' rows", "exit --transform 's,^rows,exit/rows,' rows"]) {
    const archive = Readable.from([shell(`tar -Pcf - ${names}`)]);
    await expect(unpackDirectory(archive, copy)).rejects.toThrow('in none of its directories');
  }
  const nested = Readable.from([shell("tar -Pcf - --transform 's,^,top/../../,' rows")]);
  await expect(unpackDirectory(nested, copy, 'top')).rejects.toThrow('in none of its directories');
  expect(existsSync(join(root, 'rows'))).toBe(false);
  for (const length of [500_000, undefined]) {
    async function* failing(): AsyncGenerator<Buffer> {
      yield shell('tar -cf - .').subarray(0, length);
      throw new Error('the connection was lost');
    }
    await expect(unpackDirectory(failing(), mkdtempSync(join(root, 'a')))).rejects.toThrow('the connection was lost');
  }
});
