/** All lengths are CSS pixels. */
export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Box extends Point {
  readonly width: number;
  readonly height: number;
}

type Side = 'top' | 'right' | 'bottom' | 'left';

export interface Place extends Box {
  readonly side: Side;
  /** Where paths begin: the middle of the edge that faces the other sites. */
  readonly port: Point;
}

export interface MapLayout {
  readonly height: number;
  /** One for each site, in their order. */
  readonly places: readonly Place[];
  /** The neighbouring sites of one region. A region that turns a corner has two boxes. */
  readonly regions: readonly (Box & { readonly name: string })[];
}

const gap = 6;
const regionLabelHeight = 20;
const inward: Readonly<Record<Side, Point>> = {
  top: { x: 0, y: 1 },
  right: { x: -1, y: 0 },
  bottom: { x: 0, y: -1 },
  left: { x: 1, y: 0 },
};

/**
 * Places sites clockwise on the sides of a rectangle, so that no path passes behind a site. `regions` has the region of
 * each site, and equal ones are adjacent. A narrow map has two columns.
 */
export function mapLayout(regions: readonly string[], width: number): MapLayout {
  const isFew = regions.length <= 8;
  const card = { width: isFew ? Math.min(168, (width - 96) / 2) : 116, height: isFew ? 62 : 56 };
  const label = regions.some((region) => region !== '') ? regionLabelHeight : 0;
  const sides = sidesOf(
    regions,
    width < 560 ? Number(regions.length <= 4) : Math.floor(width / (card.width + 2 * gap)),
  );
  const row = card.height + label + 2 * gap;
  const margin = isFew ? 64 : 36;
  // The offset of each site along its side. A new region needs space for its label.
  const offsets = (side: Side): readonly number[] => {
    const isRow = side === 'top' || side === 'bottom';
    const pitch = (isRow ? card.width : card.height) + (isFew ? 32 : gap);
    let next = 0;
    return sides[side].map((index, position) => {
      const isNew = position > 0 && regions[index] !== regions[sides[side][position - 1] ?? 0];
      if (isNew) next += 2 * gap + (isRow ? -gap : label);
      next += pitch;
      return next - pitch;
    });
  };
  const lengthOf = (side: Side): number => (sides[side].length === 0 ? 0 : (offsets(side).at(-1) ?? 0) + row);
  const columnTop = sides.top.length === 0 ? 0 : row + margin;
  const columnHeight = Math.max(lengthOf('left'), lengthOf('right'));
  const bottomTop = columnTop + columnHeight + margin;
  const places: Place[] = [];
  for (const side of ['top', 'right', 'bottom', 'left'] as const) {
    const along = offsets(side);
    const rowLeft = (width - (along.at(-1) ?? 0) - card.width) / 2;
    for (const [position, index] of sides[side].entries()) {
      const offset = along[position] ?? 0;
      const inColumn = columnTop + (columnHeight - lengthOf(side)) / 2 + offset;
      const [x, top] = {
        top: [rowLeft + offset, 0],
        bottom: [rowLeft + offset, bottomTop],
        left: [gap, inColumn],
        right: [width - gap - card.width, inColumn],
      }[side] as [number, number];
      const y = top + label + gap;
      const { x: dx, y: dy } = inward[side];
      const port = { x: x + (card.width * (1 + dx)) / 2, y: y + (card.height * (1 + dy)) / 2 };
      // A site in a corner has its port at the inner end of its edge, away from the column beside it.
      if (dx === 0) port.x = clamp(betweenColumns(port.x, card.width, width), x + gap, x + card.width - gap);
      places[index] = { ...card, x, y, side, port };
    }
  }
  const height = Math.max(0, ...places.map(({ y }) => y + card.height + gap));
  return { height, places, regions: regionBoxes(regions, places) };
}

/** The indexes of the sites on each side, from left to right or from top to bottom. */
function sidesOf({ length }: readonly string[], rowMax: number): Readonly<Record<Side, readonly number[]>> {
  const top = length <= 2 ? length % 2 : Math.min(rowMax, Math.round(length / 4));
  const bottom = Math.max(0, top - (length % 2));
  const right = Math.ceil((length - top - bottom) / 2);
  const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, index) => from + index);
  return {
    top: range(0, top),
    right: range(top, top + right),
    bottom: range(top + right, top + right + bottom),
    left: range(top + right + bottom, length),
  };
}

function regionBoxes(regions: readonly string[], places: readonly Place[]): MapLayout['regions'] {
  const named = places
    .map((place, index) => ({ ...place, name: regions[index] ?? '' }))
    .filter(({ name }) => name !== '');
  return [...Map.groupBy(named, ({ name, side }) => `${side} ${name}`).values()].map((run) => {
    const x = Math.min(...run.map((place) => place.x)) - gap;
    const y = Math.min(...run.map((place) => place.y)) - gap - regionLabelHeight;
    const width = Math.max(...run.map((place) => place.x + place.width)) + gap - x;
    const height = Math.max(...run.map((place) => place.y + place.height)) + gap - y;
    return { name: run[0]?.name ?? '', x, y, width, height };
  });
}

function clamp(value: number, least: number, most: number): number {
  return Math.min(most, Math.max(least, value));
}

/** The nearest position that is clear of both columns of sites. */
function betweenColumns(x: number, cardWidth: number, width: number): number {
  const edge = Math.min(width / 2, cardWidth + 72);
  return clamp(x, edge, width - edge);
}

export interface Curve {
  /** The `d` attribute of an SVG path. */
  readonly d: string;
  /** The point at a fraction of the way. */
  at(fraction: number): Point;
}

/** A Bézier curve that leaves both sites at a right angle. */
export function curveBetween(from: Place, to: Place, width: number): Curve {
  const distance = Math.hypot(to.port.x - from.port.x, to.port.y - from.port.y);
  const free = width - from.width - to.width;
  const reach = Math.min(free * 0.6, Math.max(from.side === to.side ? 48 : 24, distance * 0.4));
  const control = ({ port, side }: Place): Point => ({
    x: betweenColumns(port.x + inward[side].x * reach, from.width, width),
    y: port.y + inward[side].y * reach,
  });
  const [a, b, c, d] = [from.port, control(from), control(to), to.port];
  const text = ({ x, y }: Point): string => `${x.toFixed(1)} ${y.toFixed(1)}`;
  return {
    d: `M${text(a)}C${text(b)} ${text(c)} ${text(d)}`,
    at(t) {
      const on = (axis: 'x' | 'y'): number =>
        (1 - t) ** 3 * a[axis] + 3 * (1 - t) ** 2 * t * b[axis] + 3 * (1 - t) * t ** 2 * c[axis] + t ** 3 * d[axis];
      return { x: on('x'), y: on('y') };
    },
  };
}
