import { describe, expect, test } from 'vitest';
import { itemsOfChecklist, type ListOptions } from '#integrations/import/checklist-items.ts';
import { checklistMarker } from '#integrations/import/checklist-marker.ts';

/** `order` has `key <- its dependencies` for each task, and `leftOut` has `line why`. */
function read(text: string, options: Partial<ListOptions> = {}) {
  const { done, items, leftOut, problems, warnings } = itemsOfChecklist(text, { origin: 'tasks.md', ...options });
  expect(problems).toEqual([]);
  return {
    order: items.map(({ after, key }) => [key, ...(after.length > 0 ? ['<-', ...after] : [])].join(' ')),
    leftOut: leftOut.map(({ line, why }) => `${line} ${why}`),
    done: [...done],
    warnings,
    items,
  };
}

const containing = (...texts: string[]) => texts.map((text) => expect.stringContaining(text));

describe('tasks written as headings', () => {
  test('have their criteria and subsections in the prompt, and other checkboxes are reported', () => {
    const { items, leftOut, order } = read(`# Tasks
## Phase 1
### T001: Add the model
File: album.ts
#### Acceptance criteria
- [x] It compiles
- [ ] Fields exist

---
### T002 [P]: Add a page
- [ ] It compiles
### T003: [P] Add a form
## Phase 2
### T004 - Deploy
## Before the release
- [ ] All tests pass
`);
    expect(order).toEqual(['T001', 'T002 <- T001', 'T003 <- T001', 'T004 <- T002 T003']);
    expect(items[0]).toMatchObject({ title: 'Add the model', line: 3 });
    expect(items[0]?.prompt).toContain(
      'File: album.ts\n#### Acceptance criteria\n- [x] It compiles\n- [ ] Fields exist\n\nThis is item T001 of tasks.md, under "Tasks / Phase 1".',
    );
    expect(leftOut).toEqual(containing('16 is outside the tasks'));
  });

  test.each([
    ['### Task 1.2: Add it', '1.2'],
    ['## [ ] T001 — Add it', 'T001'],
    ['### - [ ] Add it', 'add-it'],
    ['#### 🔧 **TASK-007**: Add it ####', 'TASK-007'],
    ['### [T010-T012] Add it', 'T010-T012'],
    ['### US-003: Add it\n**Acceptance Criteria:**', 'US-003'],
    ['### 2.1 Add it\n#### Definition of done', '2.1'],
    ['**T001** ✅ Start\n\n**T002: Add it**', 'T002'],
  ])('%j is the task %s', (heading, key) => {
    expect(read(`${heading}\n- [ ] It works\n`).items).toMatchObject([{ key, title: 'Add it' }]);
  });

  test.each([
    {
      why: 'a topic',
      text: '## T5 models\n- [ ] a\n## Task list\n- [ ] b\n## 2.1 Later\n- [ ] c',
      order: ['a', 'b', 'c'],
    },
    { why: 'a group of numbered items', text: '## Task 1: A\n- [ ] 1.1 a\n- [ ] 1.2 b', order: ['1.1', '1.2 <- 1.1'] },
    { why: 'the title of the file', text: '# Task 7\n## T001 a\n## T002 b', order: ['T001', 'T002 <- T001'] },
    { why: 'the title of a checklist', text: '# Task 7: checks\n- [ ] a\n- [ ] b', order: ['a', 'b'] },
    { why: 'a parent', text: '## Task 1\n### Task 1.1\n## Task 2', order: ['1 <- 1.1', '1.1', '2 <- 1'] },
    { why: 'restarting numbers', text: '# A\n## Task 1: a\n# B\n## Task 1: b', order: ['a', 'b <- a'] },
  ])('a heading can be $why', ({ order, text }) => {
    expect(read(text).order).toEqual(order);
  });

  test('a heading with the id of a listed item adds its text to it', () => {
    const { items } = read('- [x] T001 a\n- [ ] T002 b\n## Details\n### T001 a\n### T002 b\n- [ ] It works\n');
    expect(items).toMatchObject([{ key: 'T002', line: 2, prompt: expect.stringContaining('- [ ] It works') }]);
  });

  test('an index after the tasks is reported, and so is an open item whose heading is done', () => {
    expect(read('## Task 1: a\n## Task 2: b\n## Index\n- [ ] Task 2\n')).toMatchObject({
      order: ['1', '2 <- 1'],
      leftOut: containing('4 is outside the tasks'),
    });
    expect(read('- [ ] T001 a\n## T001 a ✅\n').leftOut).toEqual(containing('done on line 2'));
  });

  test.each([
    ['### T001 a :white_check_mark:', 'done'],
    ['### [x] T001 a', 'done'],
    ['### T001 a ✅', 'done'],
    ['### ~~T001 a~~', 'done'],
    ['### T001 a\n**Status**: Completed', 'done'],
    ['### T001 a\n- [x] b\n- [X] c', 'done'],
    ['### T001 a\n- [x] T001 a', 'done'],
    ['### [ ] T001 a\n- [x] b', 'open'],
    ['### T001 a\nStatus: Not started\n- [x] b', 'open'],
    ['### T001 Show a ✓ icon when COMPLETE', 'open'],
    ['### T001 a\n```\nStatus: done\n- [x] b\n```', 'open'],
    ['### T001 a\n- **Status:** In progress', 'left out'],
    ['### T001 a\nStatus: Blocked', 'left out'],
    ['### [!] T001 a', 'left out'],
  ])('%j is %s', (text, state) => {
    const { done, items, leftOut } = read(text);
    expect({ done: done.length, open: items.length, 'left out': leftOut.length }).toEqual({
      ...{ done: 0, open: 0, 'left out': 0 },
      [state]: 1,
    });
  });

  test('a task that is done by a word, or with open criteria, is reported', () => {
    expect(read('### T001 Filter (completed)\n- [ ] b\n')).toMatchObject({
      warnings: containing('line 1: the heading ends in'),
      leftOut: containing('2 belongs to `T001`, which is marked as done'),
    });
  });
});

test('acceptance criteria below an item belong to its prompt; in a plain list they are tasks with a warning', () => {
  const { items } = read('- [ ] T001 a\n  - **Acceptance criteria:**\n    - [ ] It works\n');
  expect(items).toMatchObject([{ key: 'T001', prompt: expect.stringContaining('- [ ] It works') }]);
  expect(read('## Login\nAcceptance criteria:\n- [ ] a\n').warnings).toEqual(containing('line 3: acceptance criteria'));
});

test.each([
  ['| Id | Title | Status |\n|---|---|:-:|\n| T001 | a | ✅ |\n| T002 | b | ⏳ |', ['line 1: imported as open']],
  ['| State | Task |\n| - | - |\n| **Done** | `T002` b |', ['line 2: imported as open']],
  ['| Id | Parallel | Status |\n|---|---|---|\n| T001 | ✅ | |', []],
  ['| Id | Status |\n|---|---|\n\n| Id | Tests |\n|---|---|\n| T001 | ✅ |', []],
  ['```\n| Id | Status |\n|---|---|\n| T001 | ✅ |\n```', []],
])('the table %j gives the warnings %j', (table, warnings) => {
  const result = read(`### T001 a\n### T002 b\n## Progress\n${table}\n`);
  expect(result).toMatchObject({ order: ['T001', 'T002 <- T001'], warnings: containing(...warnings) });
});

test('an open subitem of a checked item is imported with a warning', () => {
  expect(read('- [x] 1. a\n- [ ] 1.1 b\n- [x] 1.2 c\n')).toMatchObject({
    order: ['1.1'],
    warnings: containing('line 2: imported as open, although the parent item is done'),
  });
});

describe('write-back', () => {
  test.each([
    ['### T001: a\r\n- [ ] b\r\n', '### [x] T001: a\r\n- [ ] b\r\n'],
    ['### - [ ] a\n', '### - [x] a\n'],
    ['### T001 [P] a [ ]\n', '### T001 [P] a [x]\n'],
    ['### T001 a\n**Status**: **⏳ Not started** (May)\n', '### T001 a\n**Status**: **Done** (May)\n'],
    ['### T001 a\n- Status: [ ]\n', '### T001 a\n- Status: [x]\n'],
    ['### T001 a\n- [ ] T001 a\n', '### T001 a\n- [x] T001 a\n'],
    ['**T001** a\n\n**T002** b\n', '[x] **T001** a\n\n[x] **T002** b\n'],
    ['## Task 1\n### [ ] a\n## Task 2\n### [ ] a\n', '## [x] Task 1\n### [x] a\n## [x] Task 2\n### [x] a\n'],
    ['- [~] 1. a\n- [ ]* 2. b\n', '- [x] 1. a\n- [x]* 2. b\n'],
  ])('marks %j once', (before, after) => {
    const mark = checklistMarker('tasks.md');
    let text = before;
    for (const item of read(before, { includesOptional: true }).items) {
      const { at = 0, length = 0, text: inserted = '' } = mark(text, item) ?? {};
      text = text.slice(0, at) + inserted + text.slice(at + length);
      expect(mark(text, item)).toBeUndefined();
    }
    expect(text).toBe(after);
  });

  test.each([
    ['### T001 b\n', 'has changed since it was imported'],
    ['### [!] T001 a\n', 'has changed since it was imported'],
    ['### T002 a\n', 'is no longer in tasks.md'],
    ['### T001 a\r- [] b\r', 'cannot parse tasks.md:2: '],
  ])('leaves %j unchanged', (text, error) => {
    expect(() => checklistMarker('tasks.md')(text, { key: 'T001', title: 'a' })).toThrow(error);
  });
});

describe('dependencies in the text', () => {
  const lastOf = (text: string) => {
    const { items, warnings } = read(`- [ ] T001 [P] a\n- [ ] T002 [P] b\n- [ ] T003 [P] c\n- [ ] T004 [P] ${text}\n`);
    return { after: items.at(-1)?.after.join(' '), warnings: warnings.length };
  };

  test.each([
    ['d (after T001)', 'T001', 0],
    ['d, after T001 and T003 are done', 'T001 T003', 0],
    ["d (depends on `T002`'s schema)", 'T002', 0],
    ['d\n  - **Dependencies**: Requires T001 (schema, not T002), T003', 'T001 T003', 0],
    ['d\n  Depends on:\n  - T001\n  - T002 through T003\n  - Files: T009.ts', 'T001 T002 T003', 0],
    ['d\n  Dependencies: None (parallel with T001)', '', 0],
    ['d\n  Dependencies: T001; it runs beside T002', 'T001', 1],
    ['d\n  Dependencies: T009', '', 1],
    ["d, below the table after T001's", '', 1],
    ['d, and show it after T001 in the menu', '', 1],
    ['d, before T001', '', 0],
    ['d; it does not depend on T001', '', 0],
    ['d (T003 depends on T002)', '', 0],
    ['d: print `blocked by T001`', '', 0],
    ['d after 2 seconds; requires 3.11', '', 0],
    ['d\n  ```\n  Depends on: T001\n  ```', '', 0],
  ])('%j waits for "%s"', (text, after, warnings) => {
    expect(lastOf(text)).toEqual({ after, warnings });
  });

  test.each(["(it goes after T002's table)", '(it goes after T002)', 'requires T002 to change'])(
    'the later item in "%s" is no dependency',
    (text) => {
      expect(read(`- [ ] T001 a ${text}\n- [ ] T002 b\n`)).toMatchObject({
        order: ['T001', 'T002 <- T001'],
        warnings: containing('line 1: `T001` mentions `T002`'),
      });
    },
  );

  test('a dependency on a later item overrides the order of the list', () => {
    const text = '- [ ] T001 a\n- [ ] T002 b (depends on T004)\n- [ ] T003 c (depends on T002)\n- [ ] T004 d\n';
    expect(read(text)).toMatchObject({
      order: ['T001', 'T002 <- T001 T004', 'T003 <- T001 T002', 'T004 <- T001'],
      warnings: containing('line 2: `T002` depends on a later item'),
    });
  });

  test('a subitem that depends on its parent forms no cycle', () => {
    expect(read('- [ ] T001 a\n  - [ ] T002 b (depends on T001)\n')).toMatchObject({
      order: ['T001 <- T002', 'T002'],
      warnings: containing('line 2: `T002` is a part of `T001`'),
    });
  });

  test('a stated cycle is kept, with the lines of its items', () => {
    expect(read('\n### T001 a\nDepends on T002\n### T002 b\nDepends on T001\n').items).toMatchObject([
      { line: 2, after: ['T002'] },
      { line: 4, after: ['T001'] },
    ]);
  });

  test('ids of tickets give no order, but can be depended on', () => {
    const { items } = read('- [ ] API-1: a\n- [ ] API-2: b\n- [ ] API-3: c\n  Blocked by API-1\n');
    expect(items.map(({ after }) => after)).toEqual([[], [], ['api-1-a']]);
  });
});

describe('Kiro', () => {
  const KIRO = `- [ ] 1. Start
  - _Requirements: 2.1, 2.2_
- [ ] 2. Model
- [~] 2.1 Fields
- [ ]\\* 2.2 Tests
- [ ] 2.3 Checks
- [ ] 3. Ship
  - [ ] 3.1 Build
  - [x] 3.2 Sign
`;

  test('numbers give the order, subtasks come first even without indentation, and optional items block nothing', () => {
    const { items, leftOut, order } = read(KIRO);
    expect(order).toEqual([
      '1-start',
      '2-model <- 2.3',
      '2.1 <- 1-start',
      '2.3 <- 2.1',
      '3-ship <- 3.1',
      '3.1 <- 2-model',
    ]);
    expect(items[0]?.prompt).toContain('_Requirements: 2.1, 2.2_');
    expect(leftOut).toEqual(containing('5 is optional'));
  });

  test('optional items are imported on request', () => {
    expect(read(KIRO, { includesOptional: true }).order).toEqual(expect.arrayContaining(['2.2 <- 2.1', '2.3 <- 2.2']));
  });

  test('a subtask has its number as its id, however few there are', () => {
    const { order } = read('- [ ] 1. a\n  - [ ] 1.1 b\n- [ ] 2. c\n', { origin: '.kiro/specs/a/tasks.md' });
    expect(order).toEqual(['1-a <- 1.1', '1.1', '2-c <- 1-a']);
  });

  test('an optional item may repeat a number', () => {
    expect(read('- [ ]* 1.1 a\n- [ ] 1.1 b\n', { includesOptional: true }).order).toEqual([
      '1.1-optional',
      '1.1 <- 1.1-optional',
    ]);
  });

  test('[-] is in progress in a list of Kiro, and dropped in any other', () => {
    const text = '- [-] 1. a\n- [ ] 2. b\n';
    expect(read(text, { origin: '.kiro/specs/a/tasks.md' })).toMatchObject({
      order: ['2-b <- 1-a'],
      leftOut: containing('1 is in progress'),
      done: [],
    });
    expect(read(text)).toMatchObject({ order: ['2-b'], done: ['1-a'], warnings: containing('line 1: `[-]`') });
  });
});

describe('open work that is not imported is reported with its line', () => {
  test.each([
    ['- [?] b', 'is marked `[?]`'],
    ['- [WIP] b', 'has a mark'],
    ['- [ x] b', 'has a mark'],
    ['- [⚠️] b', 'has a mark'],
    ['> > 1. [ ] b', 'is in a block quote'],
    ['| b | [ ] |', 'is a table row'],
    ['| b | Not started |', 'is a table row'],
    ['| T009 | b |', 'has a task id but no checkbox'],
    ['- **T009**: b', 'has a task id but no checkbox'],
    ['###T009: b', 'has a task id but no checkbox'],
    ['[ ] b', 'is not written as'],
    ['- [ ]b', 'is not written as'],
    ['- ☐ b', 'is not written as'],
    ['TODO: b', 'is not written as'],
    ['<!--\n- [ ] b\n- [ ] c\n-->', 'is in a comment', 5],
    ['```\n- [ ] b\n- [ ] c\n```', 'is in a code block', 5],
    ['## Validation Checklist\n- [ ] b', 'is a check', 5],
  ])('%j', (text, why, line = 4) => {
    expect(read(`# Tasks\n- [ ] T001 a\n\n${text}\n- [x] z\n## End\n- [x] T002 c`)).toMatchObject({
      order: ['T001'],
      leftOut: containing(`${line} ${why}`),
    });
  });

  test.each(['- [P] means parallel', '- [1] A paper', '- T001 is first', '| T009 | ✅ |', '> - [x] b', '  > - [ ] b'])(
    'but %j is not',
    (text) => {
      expect(read(`- [ ] T001 a\n\n${text}\n`).leftOut).toEqual([]);
    },
  );

  test('a file without items is rejected at the first such line', () => {
    expect(itemsOfChecklist('# Plan\n| a | [ ] |\n', { origin: 'TODO.md' }).problems).toEqual([
      { at: 7, message: expect.stringContaining('this line is a table row') },
    ]);
  });
});
