const mebibyte = 2 ** 20;

/** Linux 5.10 mounts exactly these features. Later releases of mkfs.xfs turn more of them on by default. */
const features = {
  m: { crc: 1, reflink: 1, finobt: 1, rmapbt: 0, bigtime: 1, inobtcount: 1, metadir: 0 },
  i: { nrext64: 0, exchange: 0 },
  n: { parent: 0 },
} as const;

/** The blocks that a write to a shared block reserves. The default of 32 multiplies the space that a snapshot costs. */
const cowBlocks = 4;

export interface LoopGeometry {
  readonly sizeBytes: number;
  /** The size of the disk, and so about the largest size of the file. */
  readonly diskBytes: number;
}

/** The options of mkfs.xfs. `usage` is its help text, which names the options that this release knows. */
export function xfsOptions(usage: string, uuid: string, loop?: LoopGeometry): readonly string[] {
  const known = Object.entries(features).flatMap(([group, values]) =>
    Object.entries(values).flatMap(([name, value]) =>
      usage.includes(`${name}=0|1`) ? [`-${group}`, `${name}=${value}`] : [],
    ),
  );
  // Without -K, mkfs.xfs discards the blocks of a loop file. With maxpct=0, only the free space limits the inodes.
  const common = ['-q', '-K', '-m', `uuid=${uuid}`, '-i', 'maxpct=0', '-d', `cowextsize=${cowBlocks}`, ...known];
  return loop === undefined ? common : [...common, ...geometryOptions(loop)];
}

/** The allocation groups and the log keep their size when the file system grows, so they are sized for the disk. */
function geometryOptions({ diskBytes, sizeBytes }: LoopGeometry): readonly string[] {
  const mebibytes = (bytes: number): string => `${Math.floor(bytes / mebibyte)}m`;
  // There must be two groups, and none may have a TiB.
  const groupBytes = Math.min(sizeBytes * 0.75, Math.max(sizeBytes / 4, diskBytes / 32), 512 * 2 ** 30);
  const logBytes = Math.max(64 * mebibyte, Math.min(diskBytes / 1024, sizeBytes / 16, 512 * mebibyte));
  // Whole blocks of the outer file system are written directly, and smaller writes one at a time.
  return ['-s', 'size=4096', '-d', `agsize=${mebibytes(groupBytes)}`, '-l', `size=${mebibytes(logBytes)}`];
}
