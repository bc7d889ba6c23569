// Finds what has changed in a file since it was cloned, from the extents that `filefrag -e -k` lists on XFS. While the clone
// exists, a write to a shared block moves it. So a block that is still at the same place has the same content.

/** In bytes. `end` is exclusive. */
export type Range = readonly [start: number, end: number];

interface Extent {
  readonly start: number;
  readonly end: number;
  /** The distance to its place on the disk. NaN, which equals nothing, if that place does not identify the content. */
  readonly shift: number;
}

export interface FileMap {
  readonly sizeBytes: number;
  /** In order. Everything between them reads as zeros. */
  readonly extents: readonly Extent[];
}

const unitBytes = 1_024;
const plainFlags = new Set(['shared', 'last', 'eof']);

/** Throws unless it understands the whole output. */
export function parseFileMap(output: string): FileMap {
  const lines = output.trimEnd().split('\n');
  const [, size] = /^File size of \S+ is (\d+) \(\d+ blocks? of 1024 bytes\)$/.exec(lines[1] ?? '') ?? [];
  const isXfs = lines[0] === 'Filesystem type is: 58465342';
  if (!isXfs || size === undefined || !/ extents? found$/.test(lines.at(-1) ?? ''))
    throw new Error('filefrag has not listed the extents of a file on XFS');
  const extents = lines.slice(3, -1).flatMap((line, at): Extent | readonly [] => {
    const [, number, first, last, place, names = ''] =
      /^ *(\d+): *(\d+)\.\. *(\d+): *(\d+)\.\. *\d+: *\d+:(?: *\d+:)? *([a-z_,]*)$/.exec(line) ?? [];
    if (Number(number) !== at) throw new Error(`filefrag has listed the extent ${JSON.stringify(line)}`);
    const flags = names.split(',');
    if (flags.includes('unwritten')) return [];
    const isShared = flags.includes('shared') && flags.every((flag) => plainFlags.has(flag));
    const shift = isShared ? Number(place) - Number(first) : Number.NaN;
    return { start: Number(first) * unitBytes, end: (Number(last) + 1) * unitBytes, shift };
  });
  return { sizeBytes: Number(size), extents };
}

/** The ranges in which the file may differ from its clone, once the clone has been cut or extended to the same size. */
export function changedRanges(file: FileMap, clone: FileMap): readonly Range[] {
  const ranges: [number, number][] = [];
  const [inFile, inClone] = [cursorIn(file), cursorIn(clone)];
  for (let start = 0; start < file.sizeBytes;) {
    const [own, cloned] = [inFile(start), inClone(start)];
    const end = Math.min(own.end, cloned.end, file.sizeBytes);
    if (own.shift !== cloned.shift) {
      const previous = ranges.at(-1);
      if (previous?.[1] === start) previous[1] = end;
      else ranges.push([start, end]);
    }
    start = end;
  }
  return ranges;
}

/** Says what is at a position, and where that ends. Zeros have no shift. The positions must not decrease. */
function cursorIn({ extents, sizeBytes }: FileMap): (position: number) => { end: number; shift?: number } {
  let at = 0;
  return (position) => {
    while ((extents[at]?.end ?? Number.POSITIVE_INFINITY) <= position) at += 1;
    const extent = extents[at];
    if (extent === undefined || position >= sizeBytes) return { end: Number.POSITIVE_INFINITY };
    return position < extent.start
      ? { end: extent.start }
      : { end: Math.min(extent.end, sizeBytes), shift: extent.shift };
  };
}
