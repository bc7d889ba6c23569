import type { Configuration, Member } from '../types/configuration.ts';
import { type MemberId, memberId } from '../types/member-id.ts';
import { WireError, WireReader } from '../wire/wire-reader.ts';
import { WireWriter } from '../wire/wire-writer.ts';

/** A cluster has at most this many members, learners included. */
export const maxMembers = 256;
/** Bytes of UTF-8 in a member's address or directory. */
const maxMemberTextBytes = 4096;

const layoutVersion = 1;

/** Payload of a configuration entry. Deterministic: equal configurations give equal bytes. */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  const writer = new WireWriter(64 + configuration.members.length * 128);
  writeConfiguration(writer, configuration);
  return writer.finish();
}

/** Returns undefined if the bytes are not a valid configuration. */
export function decodeConfiguration(bytes: Uint8Array): Configuration | undefined {
  try {
    const reader = new WireReader(bytes);
    const configuration = readConfiguration(reader);
    reader.end();
    return configuration;
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}

export function writeConfiguration(writer: WireWriter, configuration: Configuration): void {
  writer.byte(layoutVersion);
  writer.uint64s(configuration.voters);
  writer.uint64s(configuration.outgoing);
  writer.uint64s(configuration.learners);
  writer.uint64s(configuration.learnersNext);
  writer.uint64(configuration.nextMemberId);
  writer.uint32(configuration.members.length);
  for (const member of configuration.members) {
    writer.uint64(member.id);
    writer.flag(member.preferred);
    writer.text(member.directory);
    writer.text(member.address);
  }
}

/** Throws a WireError. */
export function readConfiguration(reader: WireReader): Configuration {
  const version = reader.byte();
  if (version !== layoutVersion) throw new WireError(`unknown configuration layout ${version}`);
  const voters = readIds(reader);
  const outgoing = readIds(reader);
  const learners = readIds(reader);
  const learnersNext = readIds(reader);
  const nextMemberId = reader.uint64();
  const count = reader.count(17);
  if (count > maxMembers) throw new WireError(`a configuration has at most ${maxMembers} members, got ${count}`);
  const members: Member[] = [];
  for (let i = 0; i < count; i++) members.push(readMember(reader));
  const configuration = { voters, outgoing, learners, learnersNext, members, nextMemberId };
  checkConfiguration(configuration);
  return configuration;
}

function readMember(reader: WireReader): Member {
  const id = readId(reader.uint64());
  const preferred = reader.flag();
  return { id, preferred, directory: readText(reader), address: readText(reader) };
}

function readText(reader: WireReader): string {
  const text = reader.text();
  if (text.length > maxMemberTextBytes) throw new WireError(`a member text has at most ${maxMemberTextBytes} bytes`);
  return text;
}

function readIds(reader: WireReader): MemberId[] {
  return reader.uint64s().map(readId);
}

function readId(value: number): MemberId {
  if (value < 1) throw new WireError('a member id starts at 1');
  return memberId(value);
}

/** Checks the rules documented at `Configuration`. Throws a WireError. */
function checkConfiguration(configuration: Configuration): void {
  const known = new Set(configuration.members.map((member) => member.id));
  for (const ids of [
    configuration.voters,
    configuration.outgoing,
    configuration.learners,
    configuration.learnersNext,
    configuration.members.map((member) => member.id),
  ]) {
    let previous = 0;
    for (const id of ids) {
      if (id <= previous) throw new WireError('member ids must be ascending');
      if (!known.has(id)) throw new WireError(`member ${id} has no record`);
      if (id >= configuration.nextMemberId) throw new WireError(`member ${id} is not below the next id`);
      previous = id;
    }
  }
  for (const id of configuration.learners) {
    if (configuration.voters.includes(id) || configuration.outgoing.includes(id)) {
      throw new WireError(`member ${id} is learner and voter`);
    }
  }
  for (const id of configuration.learnersNext) {
    if (!configuration.outgoing.includes(id))
      throw new WireError(`member ${id} is to become a learner but is not an outgoing voter`);
  }
}
