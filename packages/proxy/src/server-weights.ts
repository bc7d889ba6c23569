import type { ProxyEndpoint } from '@berth/api/ingress';

export interface WeightedPart {
  readonly fraction: number;
  readonly endpoints: readonly ProxyEndpoint[];
}

/** HAProxy's highest weight. */
const weightMax = 256;

/**
 * Whole weights for the revisions of a canary. The new revision is rounded down and the others up, at the scale that
 * loses least. A share that is too small for all its pods leaves some of them at 0.
 */
export function serverWeights(parts: readonly WeightedPart[]): ReadonlyMap<ProxyEndpoint, number> {
  const largest = Math.max(...parts.map(({ endpoints, fraction }) => fraction / endpoints.length));
  const exact = ({ fraction }: WeightedPart, top: number) => Math.round((1e6 * top * fraction) / largest) / 1e6;
  const whole = (part: WeightedPart, top: number) =>
    part.endpoints[0]?.share === undefined ? Math.ceil(exact(part, top)) : Math.floor(exact(part, top));
  const loss = (top: number) =>
    parts.reduce((sum, part) => sum + Math.abs(whole(part, top) - exact(part, top)), 0) / top;
  let best = { top: weightMax, loss: loss(weightMax) };
  for (let top = weightMax - 1; top >= weightMax / 2 && best.loss > 0; top--)
    if (loss(top) < best.loss) best = { top, loss: loss(top) };
  return new Map(
    parts.flatMap((part) => {
      const [sum, count] = [whole(part, best.top), part.endpoints.length];
      return part.endpoints.map(
        (endpoint, at) => [endpoint, Math.floor(sum / count) + Number(at < sum % count)] as const,
      );
    }),
  );
}
