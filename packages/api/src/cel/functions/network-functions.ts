import { type IpNumber, ipNumberText, parseIpNumber } from '../../text/ip-number.ts';
import { boolType, type CelType, intType, stringType } from '../check/cel-type.ts';
import { type CelValue, Failure, OpaqueValue } from '../value/cel-value.ts';
import { fn, method, type Overload, opaque, text } from './declaration.ts';

class IpValue extends OpaqueValue {
  readonly type = 'net.IP';
  readonly address: IpNumber;
  override readonly size: number;

  constructor(address: IpNumber) {
    super();
    this.address = address;
    this.size = address.bits / 8;
  }

  get identity(): string {
    return ipNumberText(this.address);
  }

  isWithin(network: string): boolean {
    const range = readCidr(network);
    return range instanceof CidrValue && range.holds(this.address);
  }

  override toString(): string {
    return this.identity;
  }
}

class CidrValue extends OpaqueValue {
  readonly type = 'net.CIDR';
  readonly address: IpNumber;
  readonly prefix: number;
  override readonly size: number;

  constructor(address: IpNumber, prefix: number) {
    super();
    this.address = address;
    this.prefix = prefix;
    this.size = Math.ceil(prefix / 8);
  }

  get identity(): string {
    return `${ipNumberText(this.address)}/${this.prefix}`;
  }

  holds({ bits, value }: IpNumber): boolean {
    const free = BigInt(this.address.bits - this.prefix);
    return bits === this.address.bits && value >> free === this.address.value >> free;
  }

  get masked(): CidrValue {
    const free = BigInt(this.address.bits - this.prefix);
    return new CidrValue({ ...this.address, value: (this.address.value >> free) << free }, this.prefix);
  }

  override toString(): string {
    return this.identity;
  }
}

function readIp(written: string): IpValue | Failure {
  const address = parseIpNumber(written);
  if (address === undefined) {
    const hasZone = written.includes('%') && parseIpNumber(written.replace(/%.+$/, '')) !== undefined;
    return new Failure(
      hasZone
        ? `IP address "${written}" with zone value is not allowed`
        : `IP Address "${written}" parse error during conversion from string: unable to parse IP`,
    );
  }
  return isMapped(address) ? new Failure(`IPv4-mapped IPv6 address "${written}" is not allowed`) : new IpValue(address);
}

function readCidr(written: string): CidrValue | Failure {
  const [, ip = '', bits = ''] = /^([^/]*)\/(0|[1-9][0-9]{0,2})$/.exec(written) ?? [];
  const address = parseIpNumber(ip);
  if (address === undefined || bits === '' || Number(bits) > address.bits)
    return new Failure(`network address parse error during conversion from string: "${written}" is not a valid CIDR`);
  if (isMapped(address)) return new Failure(`IPv4-mapped IPv6 address "${written}" is not allowed`);
  return new CidrValue(address, Number(bits));
}

function isMapped({ bits, value }: IpNumber): boolean {
  return bits === 128 && value >> 32n === 0xffffn;
}

const ip = opaque('net.IP', IpValue);
const cidr = opaque('net.CIDR', CidrValue);

/** A method that tests whether an address is in one of the networks. */
function within(name: string, ...networks: readonly string[]): Overload {
  return method(name, [ip], boolType, (address) => networks.some((network) => address.isWithin(network)));
}

const notGlobal = ['0.0.0.0/32', '255.255.255.255/32', '127.0.0.0/8', '224.0.0.0/4', '169.254.0.0/16'];
const notGlobal6 = ['::/127', 'ff00::/8', 'fe80::/10'];

function test<T>(read: (written: string) => T | Failure, holds: (range: CidrValue, value: T) => boolean) {
  return (range: CidrValue, written: string): CelValue => {
    const value = read(written);
    return value instanceof Failure ? value : holds(range, value);
  };
}

const holdsIp = (range: CidrValue, { address }: IpValue): boolean => range.holds(address);
const holdsCidr = (range: CidrValue, part: CidrValue): boolean =>
  range.prefix <= part.prefix && range.holds(part.address);

function conversion(type: CelType, holds: (value: CelValue) => value is OpaqueValue): Overload {
  return fn('string', [{ type, holds }], stringType, String);
}

export const networkFunctions: readonly Overload[] = [
  fn('ip', [text], ip.type, readIp),
  fn('isIP', [text], boolType, (written) => readIp(written) instanceof IpValue),
  fn('ip.isCanonical', [text], boolType, (written) => {
    const address = readIp(written);
    return address instanceof Failure ? address : address.identity === written;
  }),
  method('family', [ip], intType, ({ address }) => (address.bits === 32 ? 4n : 6n)),
  within('isUnspecified', '0.0.0.0/32', '::/128'),
  within('isLoopback', '127.0.0.0/8', '::1/128'),
  within('isLinkLocalMulticast', '224.0.0.0/24', 'ff02::/16'),
  within('isLinkLocalUnicast', '169.254.0.0/16', 'fe80::/10'),
  method('isGlobalUnicast', [ip], boolType, (address) =>
    [...notGlobal, ...notGlobal6].every((network) => !address.isWithin(network)),
  ),
  conversion(ip.type, ip.holds),
  fn('cidr', [text], cidr.type, readCidr),
  fn('isCIDR', [text], boolType, (written) => readCidr(written) instanceof CidrValue),
  method('containsIP', [cidr, text], boolType, test(readIp, holdsIp)),
  method('containsIP', [cidr, ip], boolType, holdsIp),
  method('containsCIDR', [cidr, text], boolType, test(readCidr, holdsCidr)),
  method('containsCIDR', [cidr, cidr], boolType, holdsCidr),
  method('ip', [cidr], ip.type, ({ address }) => new IpValue(address)),
  method('prefixLength', [cidr], intType, ({ prefix }) => BigInt(prefix)),
  method('masked', [cidr], cidr.type, ({ masked }) => masked),
  conversion(cidr.type, cidr.holds),
];
