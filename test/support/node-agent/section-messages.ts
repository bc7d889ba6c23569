import type { SectionContent } from '@berth/api';
import { type agentV1, bucketCount, encodeEntries, networkEntries, networkSection } from '@berth/wire';

type Payload = Extract<agentV1.ServerMessage['message'], { $case: 'sectionChange' | 'stateComplete' }>;

/** The messages that replace all entries of a section. */
export function sectionMessages(name: string, { entries, version }: SectionContent): readonly Payload[] {
  const changes = [...entries].map(([key, value]) => ({ key, before: undefined, after: JSON.stringify(value) }));
  const clearedBuckets = Buffer.from(Array.from({ length: bucketCount }, (_, at) => at));
  const empty = { name, clearedBuckets: Buffer.alloc(0), hashes: Buffer.alloc(0), entries: Buffer.alloc(0) };
  return [
    { $case: 'sectionChange', value: { ...empty, clearedBuckets } },
    { $case: 'sectionChange', value: { ...empty, entries: encodeEntries(changes) } },
    { $case: 'stateComplete', value: { sections: [{ name, version, directsTraffic: false }] } },
  ];
}

export function tableMessages(table: agentV1.NetworkTable): readonly Payload[] {
  return sectionMessages(networkSection.name, { version: table.version, entries: networkEntries(table) });
}
