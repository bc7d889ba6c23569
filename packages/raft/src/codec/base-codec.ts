import { readConfiguration, writeConfiguration } from '../membership/configuration-codec.ts';
import { logIndex } from '../types/log-index.ts';
import type { LogBase } from '../types/snapshot.ts';
import { term } from '../types/term.ts';
import { WireError, WireReader } from '../wire/wire-reader.ts';
import { WireWriter } from '../wire/wire-writer.ts';

/** Encodes a log base, for drivers that store it. */
export function encodeBase(base: LogBase): Uint8Array {
  const writer = new WireWriter(128 + base.configuration.members.length * 128);
  writeBase(writer, base);
  return writer.finish();
}

/** Returns undefined if the bytes are not a valid base. */
export function decodeBase(bytes: Uint8Array): LogBase | undefined {
  try {
    const reader = new WireReader(bytes);
    const base = readBase(reader);
    reader.end();
    return base;
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}

export function writeBase(writer: WireWriter, base: LogBase): void {
  writer.uint64(base.index);
  writer.uint64(base.term);
  writer.uint64(base.configurationIndex);
  writer.uint32(base.featureLevel);
  writeConfiguration(writer, base.configuration);
}

/** Throws a WireError. */
export function readBase(reader: WireReader): LogBase {
  const index = logIndex(reader.uint64());
  const baseTerm = term(reader.uint64());
  const configurationIndex = logIndex(reader.uint64());
  const featureLevel = reader.uint32();
  if (configurationIndex > index) throw new WireError('the configuration index is greater than the base index');
  return { index, term: baseTerm, configurationIndex, featureLevel, configuration: readConfiguration(reader) };
}
