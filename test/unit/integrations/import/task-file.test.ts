import { expect, test } from 'vitest';
import { needsWorktrees, parseTaskFile } from '#definitions/task-file/task-file.ts';
import { itemsOfChecklist } from '#integrations/import/checklist-items.ts';
import { intoTaskFile } from '#integrations/import/task-file.ts';

const write = (list: string, before?: string) =>
  intoTaskFile(itemsOfChecklist(list, { origin: 'tasks.md' }), { before, name: 'plan.yaml' });

test('a list becomes a task file that reads back as it was', () => {
  const list = '- [ ] 1.1 "Quote": # and - dashes\n      | indented\n\n  \ttab: {x}\n- [ ] 1.2 ünïcode 日本\n';
  const { plan, text } = write(list);
  const { tasks } = parseTaskFile('plan.yaml', text);
  expect(tasks).toEqual(plan.added);
  expect(tasks.map(({ dependsOn, id, source }) => ({ dependsOn, id, source }))).toEqual([
    { dependsOn: [], id: '1.1', source: 'tasks.md#1.1' },
    { dependsOn: ['1.1'], id: '1.2', source: 'tasks.md#1.2' },
  ]);
});

test('a second import updates the file, and keeps what a person has written into it', () => {
  const { text } = write('- [ ] T001 A\n- [ ] T002 B\n- [ ] T003 C\n');
  const edited = text
    .replace('tasks:', 'retries: 0 # of ours\ntasks:\n  - id: own\n    run: "true"')
    .replace('id: T002', 'id: T002\n    model: opus # for this one');
  const { plan, text: next } = write('- [x] T001 A\n- [ ] T002 B, too\n- [ ] T003 C\n- [ ] T004 D\n', edited);
  expect(plan.added.map(({ id }) => id)).toEqual(['T004']);
  expect(next).toContain('retries: 0 # of ours\n');
  expect(next).toContain('model: opus # for this one\n');
  expect(parseTaskFile('plan.yaml', next).tasks.map(({ dependsOn, id, title }) => [id, title, ...dependsOn])).toEqual([
    ['own', 'own'],
    ['T002', 'B, too'],
    ['T003', 'C', 'T002'],
    ['T004', 'D', 'T003'],
  ]);
  expect(write('- [x] T001 A\n- [ ] T002 B, too\n- [ ] T003 C\n- [ ] T004 D\n', next).text).toBe(next);
});

test('where there are commits, the tasks of a new file work in worktrees', () => {
  const reading = itemsOfChecklist('- [ ] T001 A\n', { origin: 'tasks.md' });
  const { text } = intoTaskFile(reading, { before: undefined, name: 'plan.yaml', inWorktrees: true });
  expect(text).toMatch(/^workspace: worktree\ntasks:$/m);
  expect(needsWorktrees(parseTaskFile('plan.yaml', text))).toBe(true);
});

test('refuses a file that is no task file, and items that wait for each other', () => {
  expect(() => write('- [ ] a\n', 'name: x\n')).toThrow(/^plan\.yaml:1:1: /);
  expect(() => write('- [ ] T001 A (depends on T002)\n- [ ] T002 B (depends on T001)\n')).toThrow(
    /dependency cycle.*T001 → T002/,
  );
});

test('the chosen workspace becomes the default of a file, above its tasks', () => {
  const parsed = itemsOfChecklist('- [ ] T001 A\n', { origin: 'tasks.md' });
  const before = 'verify: old # ours\ntasks:\n  - { id: own, run: x, workspace: worktree }\n';
  const defaults = { workspace: 'worktree', setup: 'npm ci', verify: 'true' } as const;
  const { text } = intoTaskFile(parsed, { before, name: 'plan.yaml', defaults });
  expect(text).toMatch(/^verify: "true" # ours\nworkspace: worktree\nsetup: npm ci\ntasks:\n/);
  expect(() => intoTaskFile(parsed, { before: undefined, name: 'plan.yaml', defaults: { verify: 'true' } })).toThrow(
    '--verify requires tasks that run in worktrees; add --workspace worktree',
  );
});

test('names the line of a task of the user that depends on a removed one', () => {
  const { text } = write('- [ ] T001 A\n');
  const before = text.replace('tasks:', 'tasks:\n  - { id: own, run: x, dependsOn: [T001] }');
  expect(() => write('- [x] T001 A\n', before)).toThrow(
    /^plan\.yaml:4:36: task `own` depends on `T001`, which is done at the source; remove the dependency$/,
  );
});

test('reports that an existing task cannot wait for an item that was left out', () => {
  const { text } = write('- [ ] T002 B\n');
  expect(write('- [?] T001 A\n- [ ] T002 B (depends on T001)\n', text).plan.warnings).toEqual([
    'T002 does not wait for T001, which was not imported',
  ]);
});

test('a file whose items are all done has no tasks, and takes new ones later', () => {
  const emptied = write('- [x] T001 A\n', `retries: 0\n${write('- [ ] T001 A\n').text}`);
  expect(emptied.hasTasks).toBe(false);
  expect(write('- [x] T001 A\n', emptied.text).text).toBe(emptied.text);
  const { hasTasks, text } = write('- [x] T001 A\n- [ ] T002 B\n', emptied.text);
  expect(hasTasks).toBe(true);
  expect(text).toMatch(/^retries: 0\n.*tasks:\n {2}- id: T002\n/s);
  expect(() => write('- [ ] T002 B\n', `retrys: 0\n${emptied.text}`)).toThrow('plan.yaml:1:1');
});
