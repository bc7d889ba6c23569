import { expect, test } from 'vitest';
import { SectionFeed } from '../../src/sections/section-feed.ts';
import { SessionSections } from '../../src/sections/session-sections.ts';

function feedOf(name: string): SectionFeed {
  const provider = {
    section: { name },
    directsTraffic: name === 'routes',
    concerns: () => true,
    build: () => () => new Map(),
  };
  return new SectionFeed(
    () => provider,
    { cache: { revision: 5 } } as never,
    () => undefined,
  );
}

test('a node has applied the revisions before the first change of its traffic that it has not confirmed', () => {
  const feeds = ['tasks', 'routes'].map(feedOf);
  const sections = new SessionSections('n1', feeds);
  const change = (revision: number) => feeds.map((feed) => feed.consider({ revision } as never));
  const announce = () => [sections.read(feeds), feeds.map((feed) => feed.announced())];
  const all = Number.POSITIVE_INFINITY;
  const steps: readonly (readonly [step: () => unknown, revision: number])[] = [
    [() => undefined, 0],
    [() => sections.applied({ name: 'routes', version: 3 }), 3],
    [() => sections.read(), 3],
    [() => ['tasks', 'unknown'].map((name) => sections.applied({ name, version: 5 })), 3],
    [() => sections.applied({ name: 'routes', version: 5 }), all],
    [() => sections.takeDue(), all],
    [() => [change(10), change(12)], 9],
    [() => [announce(), change(20), announce()], 9],
    [() => sections.applied({ name: 'routes', version: 12 }), 19],
    [() => sections.applied({ name: 'routes', version: 20 }), all],
  ];
  for (const [step, revision] of steps) {
    step();
    expect(sections.appliedRevision, String(step)).toBe(revision);
  }
});
