import type { ConfigMap } from '../core/v1/config-map.ts';
import { FieldErrorList } from '../errors/field-error-list.ts';
import { isFields } from '../meta/json-annotation.ts';
import type { Section } from '../section/section.ts';
import { cidrSize, parseCidr, parseIpv4 } from '../text/ipv4.ts';
import { checkDnsLabel, checkLabelValue, checkQualifiedName } from '../text/name-format.ts';
import { readYaml } from '../yaml/yaml-document.ts';

/** Namespace and name of the ConfigMap whose keys are the pools of load balancer addresses. */
export const addressPoolsKey = 'kube-system/berth-address-pools';
/** On a Service: the pool for its address, or `noAddressPool` for the addresses of the nodes. */
export const addressPoolAnnotation = 'berth.dev/address-pool';
export const noAddressPool = 'none';

/** Inclusive, as numbers. */
export interface AddressRange {
  readonly first: number;
  readonly last: number;
}

export interface LoadBalancerPool {
  readonly name: string;
  readonly family: 'IPv4';
  readonly ranges: readonly AddressRange[];
  /** New Services that name no pool use it. */
  readonly isDefault: boolean;
  /** The namespaces that may use it. Undefined allows all. */
  readonly namespaces: readonly string[] | undefined;
  readonly nodeSelector: Readonly<Record<string, string>>;
  /** The device for the addresses. By default it is the one whose subnet contains them. */
  readonly interface: string | undefined;
  /** The file name of a program that an administrator has installed on the nodes. */
  readonly command: string | undefined;
}

/** An allocated address, and the nodes that may hold it. */
export interface PoolAddress {
  readonly family: 'IPv4';
  readonly pool: string;
  readonly interface?: string;
  readonly command?: string;
  /** In the order in which they take a free address. */
  readonly candidates: readonly { readonly name: string; readonly address: string }[];
}

/** By address. All nodes get the same entries, because all of them translate these addresses for their own pods. */
export const poolAddressSection: Section<PoolAddress> = { name: 'pool-addresses' };

export const interfaceNamePattern: RegExp = /^[A-Za-z0-9][\w.-]{0,14}$/;
export const commandNamePattern: RegExp = /^[A-Za-z0-9][\w.-]{0,62}$/;
const poolSizeMax = 65_536;
const fields = ['addresses', 'default', 'namespaces', 'nodeSelector', 'interface', 'command'];

/** Reads the ConfigMap, in the order of the names. A pool with an error is added to `errors` and left out. */
export function loadBalancerPools(
  configMap: Pick<ConfigMap, 'data'> | undefined,
  errors: FieldErrorList = new FieldErrorList(),
): readonly LoadBalancerPool[] {
  const pools: LoadBalancerPool[] = [];
  for (const [name, text] of Object.entries(configMap?.data ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))) {
    try {
      const pool = readPool(name, text);
      const overlaps = (a: AddressRange) => pool.ranges.some((b) => a.first <= b.last && b.first <= a.last);
      const other = pools.find(({ ranges }) => ranges.some(overlaps));
      if (other !== undefined) throw new RangeError(`addresses: overlap with those of the pool ${other.name}`);
      pools.push(pool);
    } catch (error) {
      errors.invalid('data', name, (error as Error).message);
    }
  }
  return pools;
}

export function poolContains({ ranges }: LoadBalancerPool, address: number): boolean {
  return ranges.some(({ first, last }) => address >= first && address <= last);
}

function readPool(name: string, text: string): LoadBalancerPool {
  if (name === noAddressPool || checkDnsLabel(name) !== undefined)
    throw new RangeError(`the name of a pool must be a DNS label other than "${noAddressPool}"`);
  const [document] = readYaml(text, { depth: 4, entries: 10_000 }, 'text');
  const pool = document?.value;
  if (!isFields(pool)) throw new RangeError('expected YAML such as "addresses: [192.168.1.240-192.168.1.250]"');
  const unknown = Object.keys(pool).find((key) => !fields.includes(key));
  if (unknown !== undefined) throw new RangeError(`unknown field "${unknown}"; expected one of ${fields.join(', ')}`);
  const read = <T>(field: string, isValid: (value: unknown) => value is T, expected: string): T | undefined => {
    const value = pool[field];
    if (value === undefined || isValid(value)) return value;
    throw new RangeError(`${field}: expected ${expected}, got ${JSON.stringify(value)}`);
  };
  const matching =
    (pattern: RegExp) =>
    (value: unknown): value is string =>
      typeof value === 'string' && pattern.test(value);
  const ranges = (read('addresses', isTextList, 'a list of addresses, ranges or CIDRs') ?? []).map(readRange);
  const size = ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0);
  if (size < 1 || size > poolSizeMax)
    throw new RangeError(`addresses: expected 1 to ${poolSizeMax} addresses, got ${size}`);
  return {
    name,
    family: 'IPv4',
    ranges,
    isDefault: String(read('default', isBoolean, 'true or false')) === 'true',
    namespaces: read('namespaces', isTextList, 'a list of names'),
    nodeSelector: read('nodeSelector', isTextRecord, 'labels and their values') ?? {},
    interface: read('interface', matching(interfaceNamePattern), 'the name of a network device'),
    command: read('command', matching(commandNamePattern), 'a file name without a directory or arguments'),
  };
}

function readRange(text: string): AddressRange {
  const range = parseRange(text.trim());
  if (range.first > range.last) throw new RangeError(`addresses: the range ${text} ends before it begins`);
  const isLoopback = range.first < 128 * 2 ** 24 && range.last >= 127 * 2 ** 24;
  if (range.first < 2 ** 24 || isLoopback || range.last >= 224 * 2 ** 24)
    throw new RangeError(`addresses: expected unicast addresses outside loopback, got ${text}`);
  return range;
}

function parseRange(text: string): AddressRange {
  if (text.includes('/')) {
    const block = parseCidr(text);
    return { first: block.base, last: block.base + cidrSize(block) - 1 };
  }
  const at = text.indexOf('-');
  const [first, last] = at < 0 ? [text, text] : [text.slice(0, at), text.slice(at + 1)];
  return { first: parseIpv4(first.trim()), last: parseIpv4(last.trim()) };
}

function isTextList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}

function isTextRecord(value: unknown): value is Readonly<Record<string, string>> {
  return isFields(value) && isTextList(Object.values(value));
}

function isBoolean(value: unknown): value is string | boolean {
  return typeof value !== 'object' && ['true', 'false'].includes(String(value));
}

/**
 * The checks of a write beyond `loadBalancerPools`. Stored pools and unchanged ones are exempt, so that those which an
 * earlier release accepted keep working.
 */
export function checkPoolChanges(configMap: ConfigMap, before: ConfigMap | undefined, errors: FieldErrorList): void {
  for (const key of Object.keys(configMap.binaryData ?? {}))
    errors.invalid('binaryData', key, 'a pool must be in data');
  for (const { name, namespaces = [], nodeSelector } of loadBalancerPools(configMap, errors)) {
    if (configMap.data?.[name] === before?.data?.[name]) continue;
    const check = (field: string, values: readonly string[], errorOf: (text: string) => string | undefined): void => {
      const value = values.find((each) => errorOf(each) !== undefined);
      if (value !== undefined) errors.invalid('data', name, `${field}: ${JSON.stringify(value)}: ${errorOf(value)}`);
    };
    check('namespaces', namespaces, checkDnsLabel);
    check('nodeSelector', Object.keys(nodeSelector), checkQualifiedName);
    check('nodeSelector', Object.values(nodeSelector), checkLabelValue);
  }
}
