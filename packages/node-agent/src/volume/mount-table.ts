import { isWithin } from '@berth/api';

export interface MountEntry {
  readonly point: string;
  readonly type: string;
  /** Such as `/dev/sda1` or `tank/data`. */
  readonly source: string;
  /** `MAJOR:MINOR`. */
  readonly device: string;
  /** Those of the file system, separated by commas. */
  readonly options: string;
}

/** Reads `/proc/PID/mountinfo`, and undoes its octal escapes (proc(5)). */
export function parseMountTable(text: string): readonly MountEntry[] {
  const fieldsOf = (part = ''): readonly string[] =>
    part
      .split(' ')
      .map((field) => field.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8))));
  return text.split('\n').flatMap((line) => {
    const [left, right] = line.split(' - ');
    const [[, , device = '', , point], [type = '', source = '', options = '']] = [fieldsOf(left), fieldsOf(right)];
    return point === undefined ? [] : { point, type, source, device, options };
  });
}

/** A path without links is on the last mount at the deepest mount point above it. */
export function mountOf(table: readonly MountEntry[], path: string): MountEntry | undefined {
  return table
    .filter(({ point }) => point === '/' || isWithin(point, path))
    .toSorted((a, b) => a.point.length - b.point.length)
    .at(-1);
}
