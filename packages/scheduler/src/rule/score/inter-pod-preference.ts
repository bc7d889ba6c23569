import { resolveTerm } from '../../pod/affinity-term.ts';
import type { Counter, Criterion } from '../../pod/counter.ts';
import type { NamespaceTable } from '../../pod/namespace-table.ts';
import type { DomainScore, RuleContext, Subject, TopologyScore } from '../rule.ts';

/** The weight that a placed pod's required affinity has for the pods that it matches. */
const requiredWeight = 1;

interface PreferredTerm {
  readonly topologyKey: string;
  readonly criterion: Criterion;
  readonly wants: 'near' | 'away';
  readonly weight: number;
}

/**
 * Preferred pod affinity and anti-affinity, of this pod and of pods that are already placed. Affinity saturates: the
 * first matching pod in a domain gives half the weight, and many give nearly all of it. For anti-affinity, each
 * matching pod costs the full weight.
 */
export const interPodPreference: TopologyScore = {
  name: 'InterPodPreference',
  scope: 'topology',
  key: (subject, { namespaces }) => {
    const own = preferredTerms(subject, namespaces);
    const foreign = existingTerms(subject);
    if (own.length + foreign.length === 0) return '';
    return JSON.stringify([
      own.map(({ topologyKey, criterion, wants, weight }) => [topologyKey, criterion.key, wants, weight]),
      foreign
        .map(({ spec }) => [spec.topologyKey.name, spec.criterion.key, spec.term?.wants, spec.term?.weight])
        .sort(),
    ]);
  },
  prepare: (context) => [...ownScores(context), ...existingTermScores(context)],
};

function preferredTerms({ spec, labels }: Subject, namespaces: NamespaceTable): readonly PreferredTerm[] {
  const of = (kind: 'affinity' | 'antiAffinity', wants: 'near' | 'away'): readonly PreferredTerm[] =>
    (spec[kind].preferredDuringSchedulingIgnoredDuringExecution ?? []).map(({ weight, podAffinityTerm }) => ({
      ...resolveTerm(podAffinityTerm, labels, namespaces),
      wants,
      weight,
    }));
  return [...of('affinity', 'near'), ...of('antiAffinity', 'away')];
}

/** All terms of placed pods that match this pod, except required anti-affinity. */
function existingTerms({ labels }: Subject): readonly Counter[] {
  return labels.heldAgainst.filter(({ spec: { term } }) => term?.wants === 'near' || (term?.weight ?? 0) > 0);
}

function ownScores({ subject, cluster, acquire }: RuleContext): readonly DomainScore[] {
  return preferredTerms(subject, cluster.namespaces).map(({ topologyKey, criterion, wants, weight }) => {
    const key = cluster.topology.key(topologyKey);
    const counter = acquire({
      kind: 'match',
      criterion,
      topologyKey: key,
      countsTerminating: true,
      tracksLeast: false,
    });
    return domainScore(counter, wants, weight);
  });
}

function existingTermScores({ subject, acquire }: RuleContext): readonly DomainScore[] {
  return existingTerms(subject).map(({ spec }) => {
    const { wants = 'near', weight = 0 } = spec.term ?? {};
    return domainScore(acquire(spec), wants, weight === 0 ? requiredWeight : weight);
  });
}

function domainScore(counter: Counter, wants: 'near' | 'away', weight: number): DomainScore {
  return {
    topologyKey: counter.spec.topologyKey,
    isPenalty: wants === 'away',
    score: (slot) => {
      const count = counter.countAt(slot);
      if (count === 0) return 0;
      return wants === 'near' ? weight - Math.floor(weight / (1 + count)) : -weight * count;
    },
  };
}
