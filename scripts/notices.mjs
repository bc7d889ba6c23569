// Lists the third-party code of a build: with the licence texts in third-party-notices.txt, and without them in
// third-party.json, from which a bill of materials can be made.

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const read = (...path) => readFileSync(join(...path), 'utf8').trim();

/** A package without a licence file states its terms at the top of its sources, or only names them. */
function textWithoutFile({ author, license }, files) {
  const headers = files.map((file) => /^(?:\/\/.*\n)+/m.exec(read(file))?.[0].replaceAll(/^\/\/ ?/gm, '') ?? '');
  const notices = new Set(headers.filter((header) => header.includes('Copyright')));
  const holder = author === undefined ? '' : ` Its author is ${author.name ?? author}.`;
  return [`This package has no licence file. It declares the licence ${license}.${holder}`, ...notices].join('\n\n');
}

function library(directory, files) {
  const manifest = JSON.parse(read(directory, 'package.json'));
  const { license, name, version } = manifest;
  if (typeof license !== 'string') throw new Error(`${directory}/package.json does not name a licence`);
  const texts = readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isFile() && /^(?:licen[cs]e|copying|notice|copyright)/i.test(entry.name))
    .map((entry) => read(directory, entry.name));
  const text = texts.length > 0 ? texts.join('\n\n') : textWithoutFile(manifest, files);
  return { name, version, license, source: 'npm', part: 'bundle', text };
}

/** The libraries that are compiled into the native module of classic-level. */
function nativeLibraries(directory) {
  const leveldb = readdirSync(join(directory, 'deps/leveldb')).find((name) => name.startsWith('leveldb-'));
  const snappy = read(directory, 'deps/snappy/linux/snappy-stubs-public.h');
  const snappyVersion = ['MAJOR', 'MINOR', 'PATCHLEVEL'].map(
    (part) => new RegExp(`#define SNAPPY_${part} (\\d+)`).exec(snappy)[1],
  );
  return [
    { name: 'leveldb', version: leveldb.slice('leveldb-'.length), file: `leveldb/${leveldb}/LICENSE` },
    { name: 'snappy', version: snappyVersion.join('.'), file: 'snappy/snappy/COPYING' },
  ].map(({ file, ...named }) => ({
    ...named,
    license: 'BSD-3-Clause',
    source: 'classic-level',
    part: 'native',
    text: read(directory, 'deps', file),
  }));
}

/** The builds of the dashboard and the manual have written one section for each of their libraries and fonts. */
function dashboardLibraries(build) {
  const [, ...fields] = read(root, 'packages/dashboard/lib', build, 'licences.md').split(
    /^## (\S+) - (\S+) \((.+)\)$/m,
  );
  return Array.from({ length: fields.length / 4 }, (_, index) => {
    const [name, version, license, text] = fields.slice(4 * index);
    return { name, version, license, source: 'npm', part: 'dashboard', text: text.trim() };
  });
}

/** `files` are the third-party files in the bundle. `nodeDirectory` is undefined if the build contains no Node.js. */
export function writeNotices(files, nodeDirectory) {
  const directories = Map.groupBy(files, (file) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)[0]);
  const all = [...directories].flatMap(([directory, own]) => [
    library(directory, own.sort()),
    ...(existsSync(join(directory, 'deps/leveldb')) ? nativeLibraries(directory) : []),
  ]);
  all.push(...['page', 'manual'].flatMap(dashboardLibraries));
  if (nodeDirectory !== undefined)
    all.push({ ...library(nodeDirectory, []), name: 'node', source: 'nodejs', part: 'runtime' });
  const keyOf = ({ name, part, version }) => `${name} ${version} ${part}`;
  const byKey = new Map(all.map((each) => [keyOf(each), each]));
  const sorted = [...byKey.keys()].sort().map((key) => byKey.get(key));
  const rule = '='.repeat(80);
  const sections = sorted.map(
    ({ license, name, part, text, version }) => `${rule}\n${name} ${version} (${license}), in: ${part}\n\n${text}\n`,
  );
  const introduction = 'Berth contains the following third-party software.\n';
  writeFileSync(join(root, 'third-party-notices.txt'), [introduction, ...sections].join('\n'));
  const list = sorted.map(({ text: _, ...fields }) => fields);
  writeFileSync(join(root, 'third-party.json'), `${JSON.stringify(list, null, 2)}\n`);
}
