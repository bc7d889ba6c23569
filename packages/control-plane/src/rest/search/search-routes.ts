import { badRequest, type Kind, nameRank, searchWords, storedKinds, unauthorized } from '@berth/api';
import { type Query, queryInteger, queryText, type Requester, toApiError } from '@berth/registry';
import type { FastifyInstance } from 'fastify';
import { stateOf } from '../../http/request-state.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';
import { readConsistency } from '../read-consistency.ts';
import { readableResources } from '../readable-resources.ts';
import { Visibility } from '../visibility.ts';
import { type Candidate, candidatesOf } from './search-candidates.ts';

const itemsDefault = 20;
const itemsMax = 500;
const wordsMax = 8;
/** A word that names only the kind or the namespace counts less than any match in the name. */
const contextRank = 4;

interface Match extends Candidate {
  readonly kind: Kind;
  readonly rank: number;
}

interface SearchResult {
  readonly kind: 'SearchResult';
  readonly apiVersion: 'berth.dev/v1';
  readonly total: number;
  readonly items: readonly {
    readonly resource: string;
    readonly kind: string;
    readonly namespace: string | undefined;
    readonly name: string;
  }[];
}

/** `GET /berth/v1/search`: finds objects by name or by owner, among those that the user may list. */
export function searchRoutes(app: FastifyInstance, server: HandlerDependencies): void {
  app.get('/berth/v1/search', async (request): Promise<SearchResult> => {
    const { holds, requester } = stateOf(request);
    if (requester === undefined) throw unauthorized();
    using _work = holds.retain();
    try {
      return await search(server, requester, request.query as Query);
    } catch (error) {
      throw toApiError(error, 'read');
    }
  });
}

async function search(server: HandlerDependencies, requester: Requester, query: Query): Promise<SearchResult> {
  const { at, limit, namespace, owner, words } = parseSearch(query);
  const revision =
    at === undefined ? undefined : (await server.registry.history.moment(at, readConsistency(query))).revision;
  const readable = await readableResources(server, new Visibility(server, requester, 'list'), requester, revision);
  const matches: Match[] = [];
  for (const kind of storedKinds(server.registry.kinds.all)) {
    const scope = readable.get(kind.resource) ?? [];
    const kindNames = [kind.singular, kind.plural, kind.resource, ...kind.shortNames];
    for (const place of placesOf(kind, scope, owner === undefined ? undefined : namespace))
      for (const candidate of await candidatesOf(server, { kind, namespace: place, owner, revision })) {
        const rank = rankOf(candidate, kindNames, words);
        if (rank !== undefined) matches.push({ ...candidate, kind, rank });
      }
  }
  matches.sort(
    (a, b) =>
      a.rank - b.rank ||
      Number(b.namespace === namespace) - Number(a.namespace === namespace) ||
      Number(a.isOwned) - Number(b.isOwned) ||
      a.name.length - b.name.length,
  );
  const items = matches
    .slice(0, limit)
    .map(({ kind, name, namespace }) => ({ resource: kind.resource, kind: kind.kind, namespace, name }));
  return { kind: 'SearchResult', apiVersion: 'berth.dev/v1', total: matches.length, items };
}

function parseSearch(query: Query) {
  const [text = '', owner, namespace, at] = ['q', 'owner', 'namespace', 'at'].map(
    (name) => queryText(query, name) || undefined,
  );
  const words = searchWords(text);
  const limit = queryInteger(query, 'limit') ?? itemsDefault;
  if ((words.length === 0) === (owner === undefined)) throw badRequest('specify either q or owner');
  if (words.length > wordsMax) throw badRequest(`q: must have at most ${wordsMax} words, got ${words.length}`);
  if (limit < 1 || limit > itemsMax) throw badRequest(`limit: must be between 1 and ${itemsMax}, got ${limit}`);
  // The past has no index of owners, so the request would read every object of the cluster.
  if (owner !== undefined && at !== undefined && namespace === undefined)
    throw badRequest('namespace: must be given with owner and at');
  return { at, limit, namespace, owner, words };
}

/** The namespaces to search for a kind. Undefined stands for the whole cluster. */
function placesOf(
  kind: Kind,
  readable: 'all' | readonly string[],
  only: string | undefined,
): readonly (string | undefined)[] {
  if (only === undefined) return readable === 'all' ? [undefined] : readable;
  return kind.namespaced && (readable === 'all' || readable.includes(only)) ? [only] : [];
}

/** The rank of the word that matches best. Undefined unless every word matches. */
function rankOf(
  { name, namespace }: Candidate,
  kindNames: readonly string[],
  words: readonly string[],
): number | undefined {
  let best = contextRank;
  for (const word of words) {
    const rank = nameRank(name, word);
    if (rank === undefined && word !== namespace && !kindNames.includes(word)) return undefined;
    best = Math.min(best, rank ?? contextRank);
  }
  return best;
}
