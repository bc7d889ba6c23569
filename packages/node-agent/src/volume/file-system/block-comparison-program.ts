// Compares files with their copies block by block. In the mode `update`, it writes the blocks that differ. That reads
// each side once, and so takes a fraction of the time of rsync's delta transfer followed by a verification.
//
//   block-comparison-program update|check FROM TO LIST EQUAL REST SETTLED_MS
//
// The lists have entries "INODE CTIME PATH" that end with a zero byte. An entry of LIST is appended to EQUAL if the
// copy has the content that the file had when it was listed, and that was before SETTLED_MS. It is appended to REST if
// it was not compared. The program prints the number of bytes that it has read so far.

import * as fs from 'node:fs';
import { lowerPriority } from '@berth/world';
import { chunkBytes, entriesOf, opener, readChunk, writeDifferences } from './file-blocks.ts';

const reportBytes = 64 * 2 ** 20;

const [mode, from = '', to = '', listPath = '', equalPath = '', restPath = '', settledMs = ''] = process.argv.slice(2);
const [sourceChunk, copyChunk] = [Buffer.alloc(chunkBytes), Buffer.alloc(chunkBytes)];
let [readBytes, reportedBytes] = [0, 0];

/** Whether the copy has the content of the source afterwards. */
function compare(source: number, copy: number): boolean {
  const { size } = fs.fstatSync(source);
  if (fs.fstatSync(copy).size !== size) {
    if (mode === 'check') return false;
    fs.ftruncateSync(copy, size);
  }
  for (let position = 0; position < size; position += chunkBytes) {
    const length = Math.min(chunkBytes, size - position);
    const wanted = readChunk(source, sourceChunk.subarray(0, length), position);
    const present = readChunk(copy, copyChunk.subarray(0, length), position);
    readBytes += wanted.length;
    if (readBytes >= reportedBytes + reportBytes) {
      reportedBytes = readBytes;
      fs.writeSync(1, `${readBytes}\n`);
    }
    if (wanted.equals(present)) continue;
    if (mode === 'check') return false;
    writeDifferences(copy, wanted, present, position);
  }
  return true;
}

/** Whether this is the listed file, and no write can have shared its change time. find prints ten decimals. */
function isSettled(fd: number, inode: string, time: string): boolean {
  const { ctimeMs, ctimeNs, ino } = fs.fstatSync(fd, { bigint: true });
  const [seconds = '', fraction = ''] = time.split('.');
  const listedNs = BigInt(seconds + fraction.padEnd(9, '0').slice(0, 9));
  return String(ino) === inode && ctimeNs === listedNs && ctimeMs < Number(settledMs);
}

function main(): void {
  const openSource = opener(from, fs.constants.O_RDONLY | fs.constants.O_NOATIME);
  const openCopy = opener(to, mode === 'check' ? fs.constants.O_RDONLY : fs.constants.O_RDWR);
  const [equal, rest] = [fs.openSync(equalPath, 'a'), fs.openSync(restPath, 'a')];
  for (const entry of entriesOf(listPath)) {
    const [inode = '', time = ''] = entry.toString('latin1').split(' ', 2);
    const name = entry.subarray(inode.length + time.length + 2, -1);
    using source = openSource(name);
    using copy = openCopy(name);
    // The other names of the copy may no longer be links to this file. rsync creates it again.
    const isShared = mode === 'update' && copy !== undefined && fs.fstatSync(copy.fd).nlink > 1;
    if (isShared) fs.unlinkSync(copy.path);
    if (source === undefined || copy === undefined || isShared) fs.writeFileSync(rest, entry);
    else if (mode === 'update' || isSettled(source.fd, inode, time)) {
      const isEqual = compare(source.fd, copy.fd);
      if (!isSettled(source.fd, inode, time)) continue;
      if (!isEqual) throw new Error(`the copy of ${JSON.stringify(String(name))} differs from the file`);
      fs.writeFileSync(equal, entry);
    }
  }
}

lowerPriority(process.pid);
try {
  main();
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = 1;
}
