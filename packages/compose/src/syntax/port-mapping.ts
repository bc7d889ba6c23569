import { type ComposeValue, mapValue, type TextValue, textValue } from '../document/compose-value.ts';
import type { Problems } from '../document/problems.ts';

interface PortRange {
  readonly first: number;
  readonly last: number;
}

/** The maximum number of ports in one range. */
const rangeMax = 20_000;

const wanted = 'expected ports such as "8080:80", "127.0.0.1:8080:80/udp" or "80"';

/** The long forms of one `[[IP:]HOST:]CONTAINER[/PROTOCOL]`: one for each port of a range. */
export function portMappings(item: TextValue, problems: Problems): readonly ComposeValue[] {
  const [ports = '', protocol = 'tcp', ...more] = item.text.split('/');
  const [, before, target = ''] = /^(?:(.*):)?([\d-]+)$/.exec(ports) ?? [];
  const [, hostIp = '', published = ''] = /^(?:(.*):)?([\d-]*)$/.exec(before ?? '') ?? [];
  const inside = parseRange(target);
  const outside = isAnyPort(published) ? undefined : parseRange(published);
  const isWrong = inside === undefined || (!isAnyPort(published) && outside === undefined) || more.length > 0;
  if (isWrong || (before !== undefined && !/^(?:.*:)?[\d-]*$/.test(before))) {
    problems.error(item.at, `${wanted}, got ${JSON.stringify(item.text)}`);
    return [];
  }
  const count = inside.last - inside.first + 1;
  if (count > rangeMax) {
    problems.error(item.at, `the range has ${count} ports; the limit is ${rangeMax}`);
    return [];
  }
  // `8000-9000:80` means one of them: the first is as good as any.
  if (outside !== undefined && count > 1 && outside.last - outside.first + 1 !== count) {
    problems.error(item.at, `the two ranges of ${JSON.stringify(item.text)} have different lengths`);
    return [];
  }
  return Array.from({ length: count }, (_, index) =>
    mapValue(item.at, [
      ['target', textValue(item.at, String(inside.first + index))],
      ...(outside === undefined ? [] : [['published', textValue(item.at, String(outside.first + index))] as const]),
      ...(hostIp === '' ? [] : [['host_ip', textValue(item.at, hostIp.replace(/^\[(.*)\]$/, '$1'))] as const]),
      ['protocol', textValue(item.at, protocol.toLowerCase())],
    ]),
  );
}

/** Whether a published port asks for any free one. In Docker, 0 does. */
export function isAnyPort(published: string): boolean {
  return published === '' || published === '0';
}

/** `80` or `8000-8010`. */
export function parseRange(text: string): PortRange | undefined {
  const [, from, to = from] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(text) ?? [];
  const [first, last] = [Number(from), Number(to)];
  return first >= 1 && last >= first && last <= 65_535 ? { first, last } : undefined;
}
