import { describe, expect, test } from 'vitest';
import { MAX_CHECKLIST_CHARS, MAX_CHECKLIST_LINES } from '#base/limits/imports.ts';
import { itemsOfChecklist } from '#integrations/import/checklist-items.ts';

/** `key <- what it waits for`, in the order of the file. */
function orderIn(text: string): readonly string[] {
  const { items, problems } = itemsOfChecklist(text, { origin: 'specs/001-albums/tasks.md' });
  expect(problems).toEqual([]);
  return items.map(({ after, key }) => [key, ...(after.length > 0 ? ['<-', ...after] : [])].join(' '));
}

const SPEC_KIT = `# Tasks: Albums

- **[P]**: Can run in parallel (different files, no dependencies)

<!--
  - [ ] T900 An example in a comment
-->

## Phase 1: Setup (Shared Infrastructure)

- [x] T001 Create the project
- [ ] T002 Add the linter
- [ ] T003 [P] Add the formatter
- [ ] T004 [P] Add a test runner

**Checkpoint**: ready

## Phase 2: User Story 1 (Priority: P1)

### Tests

- [ ] T010 [P] [US1] Test the album list in tests/albums.py
- [ ] T011 [P] [US1] Test the album page in tests/album.py

### Implementation

- [ ] T012 [P] [US1] Add the model Album in src/models/album.py
- [ ] T013 [P] [US1] Add the model Photo in src/models/photo.py (depends on T012)
- [ ] T014 [US1] Add the service in src/services/albums.py (depends on T012, T013)
- [ ] T015 [US1] Log what it does
`;

describe('the order of items', () => {
  test.each([
    {
      why: 'spec-kit: phases and sections are in order, and [P] items begin together',
      text: SPEC_KIT,
      order: [
        'T002',
        'T003 <- T002',
        'T004 <- T002',
        'T010 <- T003 T004',
        'T011 <- T003 T004',
        'T012 <- T010 T011',
        'T013 <- T010 T011 T012',
        'T014 <- T012 T013',
        'T015 <- T014',
      ],
    },
    {
      why: 'OpenSpec: each item follows the one before it, and a part comes before the whole',
      text: '## 1. Setup\n\n- [ ] 1.1 Add it\n  - [ ] 1.1.1 First\n  - [ ] 1.1.2 Then\n\n## 2. Core\n\n- [ ] 2.1 Use it\n',
      order: ['1.1 <- 1.1.2', '1.1.1', '1.1.2 <- 1.1.1', '2.1 <- 1.1'],
    },
    {
      why: 'a plain list: all begin at once, and a part comes before the whole',
      text: '# Later\n- [ ] Login\n  - [ ] Form\n  - [ ] Tests\n- [ ] Export\n',
      order: ['login <- login.form login.tests', 'login.form', 'login.tests', 'export'],
    },
    {
      why: 'open parts of an item that is done count for the next one',
      text: '- [x] T001 A\n  - [ ] T002 B\n- [ ] T003 C\n',
      order: ['T002', 'T003 <- T002'],
    },
    {
      why: 'a range of items',
      text: '- [ ] T001 [P] A\n- [ ] T002 [P] B\n- [ ] T003 [P] C\n- [ ] T004 [P] D (depends on T001-T003)\n',
      order: ['T001', 'T002', 'T003', 'T004 <- T001 T002 T003'],
    },
  ])('$why', ({ order, text }) => {
    expect(orderIn(text)).toEqual(order);
  });
});

test('user stories may be done beside each other, and what is behind them waits for all', () => {
  const text = `## Setup
- [ ] T001 Set up
## Story 1
- [ ] T002 [US1] Add a model
- [ ] T003 [US1] Use it
## Story 2
- [ ] T004 [P] [US2] Add a page
- [ ] T005 [P] [US2] Add a form
## Polish
- [ ] T006 Document all
`;
  const { items } = itemsOfChecklist(text, { origin: 'tasks.md', areStoriesParallel: true });
  expect(items.map(({ after, key }) => [key, ...after])).toEqual([
    ['T001'],
    ['T002', 'T001'],
    ['T003', 'T002'],
    ['T004', 'T001'],
    ['T005', 'T001'],
    ['T006', 'T003', 'T004', 'T005'],
  ]);
});

describe('lists as people write them', () => {
  test.each([
    { why: 'other bullets and numbers', text: '* [ ] a\n+ [ ] b\n1. [ ] c\n2) [ ] d' },
    { why: 'Windows line ends', text: '- [ ] a\r\n- [ ] b\r\n\r\n- [ ] c\r\n- [ ] d\r\n' },
    { why: 'no blank after the bullet', text: '-[ ] a\n-[ ] b\n-[ ] c\n-[ ] d' },
    { why: 'uneven indentation', text: '- [ ] a\n - [ ] b\n- [ ] c\n - [ ] d' },
    { why: 'indented as a whole', text: '    - [ ] a\n    - [ ] b\n    - [ ] c\n    - [ ] d' },
    { why: 'no-break spaces', text: '-\u00A0[ ] a\n- [ ]\u00A0b\n-\u00A0[ ]\u00A0c\n- [ ] d' },
    { why: 'under plain items', text: '- Group\n  - [ ] a\n  - [ ] b\n- Other\n\t- [ ] c\n\t- [ ] d' },
    {
      why: 'links, references and options are no boxes',
      text: '- [a](b)\n- [1] x\n- [ ] a\n- [ ] b\n- [ ] c\n- [ ] d',
    },
    {
      why: 'code that shows a list',
      text: '```md\n- [ ] x\n```\n- [ ] a\n- [ ] b\n~~~\n- [ ] y\n~~~\n- [ ] c\n- [ ] d',
    },
    { why: 'carriage returns only', text: '- [ ] a\r- [ ] b\r\r- [ ] c\r- [ ] d\r' },
    { why: 'inside HTML', text: '<details>\n- [ ] a\n- [ ] b\n</details>\n<!-- note -->\n- [ ] c\n- [ ] d' },
    { why: 'numbers that continue after text', text: '1. [ ] a\n\nThen:\n2. [ ] b\n3. [ ] c\n4. [ ] d' },
    { why: 'a quoted list is text', text: '> - [ ] x\n\n- [ ] a\n- [ ] b\n- [ ] c\n- [ ] d' },
    { why: 'a comment that starts in an item', text: '- [ ] a\n  <!--\n- [ ] x\n-->\n- [ ] b\n- [ ] c\n- [ ] d' },
    { why: 'unclosed code ends with its item', text: '- [ ] a\n  ```\n  - [ ] x\n- [ ] b\n- [ ] c\n- [ ] d' },
    { why: 'many markers on one line', text: `${'- '.repeat(50_000)}x\n- [ ] a\n- [ ] b\n- [ ] c\n- [ ] d` },
    { why: 'a version at the beginning', text: '- [ ] a\n- [ ] b\n- [ ] c\n- [ ] d\n- [x] 2.0 is out' },
    {
      why: 'names in comments',
      text: '- [ ] x <!-- id: a -->\n- [ ] x <!-- id: b -->\n- [ ] x <!-- id: c -->\n- [ ] d',
    },
  ])('$why', ({ text }) => {
    expect(orderIn(text)).toEqual(['a', 'b', 'c', 'd']);
  });

  test.each(['**T012** [P] Add it', '**T012 Add it**', 'T012: Add it', '[P] T012 Add it', '`T012` Add it'])(
    'the number in "%s" is its id',
    (item) => {
      const [found] = itemsOfChecklist(`- [ ] ${item}\n`, { origin: 'tasks.md' }).items;
      expect(found).toMatchObject({ key: 'T012', taskId: 'T012', title: 'Add it' });
    },
  );

  test('the text below an item belongs to its prompt, code included, and the heading says where it is', () => {
    const text =
      '## Bugs\n\n- [ ] Fix the login\n  It fails for `ü`:\n\n  ```\n  - [ ] no item\n  ```\n  - for all\n\nNo more of it.\n';
    const { items } = itemsOfChecklist(text, { origin: 'TODO.md' });
    expect(items.map(({ prompt }) => prompt)).toEqual([
      'Fix the login\nIt fails for `ü`:\n\n```\n- [ ] no item\n```\n- for all\n\nThis is an item of TODO.md, under "Bugs". Work only on this item, and do not edit the checklist.',
    ]);
  });
});

test('reads a list of the maximum length', () => {
  const done = Array.from({ length: MAX_CHECKLIST_LINES - 1 }, (_, at) => (at % 5 === 0 ? `- [x] T0${at} a` : ''));
  expect(orderIn([...done, '  - [ ] T999999 last'].join('\n'))).toEqual(['T999999']);
});

describe('ids', () => {
  const keysIn = (text: string) => itemsOfChecklist(text, { origin: 'TODO.md' }).items.map(({ key }) => key);

  test('stay when lines move, under another heading as well', () => {
    const moved = keysIn('## Doing\n- [ ] Write the manual\n\n## Later\n- [ ] Add the export\n');
    expect(moved).toEqual([...keysIn('## Later\n- [ ] Add the export\n- [ ] Write the manual\n')].reverse());
  });

  test('differ for the same text in two sections, and for an item that is done again', () => {
    const [login = '', logout = ''] = keysIn('## Login\n- [ ] Write tests\n## Logout\n- [ ] Write tests\n');
    expect([login, logout]).toEqual([expect.stringMatching(/^write-tests-/), expect.stringMatching(/^write-tests-/)]);
    expect(login).not.toBe(logout);
    expect(keysIn('- [x] Update\n- [x] Update\n- [ ] Update\n')).toEqual(['update-3']);
  });

  test('are readable and valid for long texts and other scripts', () => {
    const text = `- [ ] ${'Describe every option '.repeat(9)}\n- [ ] 登录\n- [ ] Prüfen`;
    const { items } = itemsOfChecklist(text, { origin: 'TODO.md' });
    expect(items.map(({ taskId }) => taskId)).toEqual([
      expect.stringMatching(/^describe-every-option-describe-every-[0-9a-f]{4}$/),
      expect.stringMatching(/^item-[0-9a-f]{4}$/),
      'prufen',
    ]);
  });
});

test.each([
  { why: 'no list', text: '# Plan\n', told: 'no checklist items found' },
  { why: 'an id twice', text: '- [ ] T001 a\n- [x] T001 b\n', told: 'duplicate item `T001`, also on line 2' },
  { why: 'a text twice', text: '- [ ] Same\n- [ ] Same\n', told: 'or add an id: `<!-- id: NAME -->`' },
  { why: 'an unknown dependency', text: '- [ ] T001 a (depends on T007)\n', told: '`T007`, which is not in this file' },
  { why: 'empty brackets', text: '- [] a\n', told: 'has empty brackets; use `[ ]`' },
  { why: 'a no-break space', text: '- [\u00A0] a\n', told: 'a no-break space between its brackets' },
  { why: 'code without an end', text: '- [ ] a\n\n```\n\n- [ ] b\n', told: 'unclosed code block hides the items' },
  { why: 'a comment without an end', text: '- [ ] a\n  <!--\n- [ ] b\n', told: 'unclosed comment hides the items' },
  { why: 'too many lines', text: '\n'.repeat(MAX_CHECKLIST_LINES + 1), told: 'exceeds the limit of 50000 lines' },
  { why: 'too much text', text: 'a'.repeat(MAX_CHECKLIST_CHARS + 1), told: 'exceeds the limit of 8388608 characters' },
  {
    why: 'too many open items',
    text: `- [ ] a\n${Array.from({ length: 2_000 }, (_, at) => `- [?] ${at}`).join('\n')}`,
    told: '2001 open items',
  },
  { why: 'too long at depth', text: `${' '.repeat(100)}- [ ] a${'\n'.repeat(5_001)}`, told: '500000 columns in total' },
  { why: 'too deep', text: `- [ ] a\n${' '.repeat(101)}-[ ] b`, told: 'indented by more than 100 columns' },
])('is refused with the cause: $why', ({ text, told }) => {
  expect(itemsOfChecklist(text, { origin: 'TODO.md' }).problems.map(({ message }) => message)).toEqual([
    expect.stringContaining(told),
  ]);
});
