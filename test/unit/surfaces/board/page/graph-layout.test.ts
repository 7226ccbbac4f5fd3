import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { excerptOf, type GraphTask, layOut, NODE, neighbourOf } from '#surfaces/board/page/graph-layout.ts';

/** `a b:a c:a,b` */
function tasksOf(text: string): readonly GraphTask[] {
  return text.split(' ').map((word) => {
    const [id = '', dependencies] = word.split(':');
    return { id, dependsOn: dependencies?.split(',') ?? [] };
  });
}

/** Acyclic, and in any order. */
const plans = fc
  .array(fc.array(fc.nat(), { maxLength: 3 }), { minLength: 1, maxLength: 25 })
  .map((all) =>
    all.map((picks, at) => ({ id: `t${at}`, dependsOn: at === 0 ? [] : [...new Set(picks.map((n) => `t${n % at}`))] })),
  )
  .chain((tasks) => fc.shuffledSubarray(tasks, { minLength: tasks.length }));

const DIRECTIONS = [-1, 1].flatMap((by) => [
  { x: by, y: 0 },
  { x: 0, y: by },
]);

test('tasks are right of their dependencies, inside the canvas, never overlap, and can be reached by keyboard', async () => {
  await fc.assert(
    fc.property(plans, fc.integer({ min: 1, max: 5 }), (tasks, columns) => {
      const layout = layOut(tasks, columns);
      const { edges, height, nodes, width } = layout;
      expect(edges).toHaveLength(tasks.flatMap(({ dependsOn }) => dependsOn).length);
      expect(edges.filter(({ from, to }) => !(Number(nodes.get(from)?.x) < Number(nodes.get(to)?.x)))).toEqual([]);
      const points = [...nodes.values()];
      const isInside = ({ x, y }: (typeof points)[0]) =>
        y > -0.001 && y + NODE.height < height + 0.001 && x + NODE.width <= width;
      const overlaps = (a: (typeof points)[0]) =>
        points.some((b) => a !== b && a.x === b.x && Math.abs(a.y - b.y) < NODE.height);
      expect(points.filter((point) => !isInside(point) || overlaps(point))).toEqual([]);
      const reached = new Set([tasks[0]?.id ?? '']);
      for (const id of reached) for (const to of DIRECTIONS) reached.add(neighbourOf(layout, id, to) ?? id);
      expect(reached.size).toBe(tasks.length);
    }),
  );
});

test('an edge that skips a layer passes beside its tasks', () => {
  const { edges, nodes } = layOut(tasksOf('a b:a c:a,b'), 1);
  const { x = 0, y = 0 } = nodes.get('b') ?? {};
  const path = edges.find(({ from, to }) => from === 'a' && to === 'c')?.path ?? '';
  const lane = Number(new RegExp(`([\\d.]+)H${x}h`).exec(path)?.[1]);
  expect(Math.abs(lane - (y + NODE.height / 2))).toBeGreaterThan(NODE.height / 2);
});

test('separate chains do not cross, and tasks without edges fill a grid below them', () => {
  const { looseY, nodes } = layOut(tasksOf('x a b d:b c:a y:gone z'), 2);
  const yOf = (id: string) => nodes.get(id)?.y;
  expect(['c', 'd', 'x', 'y'].map(yOf)).toEqual([yOf('a'), yOf('b'), looseY, looseY]);
  expect(nodes.get('z')?.x).toBe(0);
});

test.each([
  { why: 'all tasks if they fit', seeds: 'a b c d e', limit: 5, shown: 'a b c d e' },
  { why: 'a match with its neighbours', seeds: 'c', limit: 5, shown: 'b c d' },
  { why: 'the first seeds if they do not', seeds: 'e a b c d', limit: 3, shown: 'a d e' },
])('an excerpt has $why', ({ limit, seeds, shown }) => {
  const tasks = tasksOf('a b:a c:b d:c e:d');
  const first = seeds.split(' ').flatMap((seed) => tasks.filter(({ id }) => id === seed));
  expect(excerptOf(tasks, first, limit).map(({ id }) => id)).toEqual(shown.split(' '));
});
