import { expect, test } from 'vitest';
import { lint, lintFields } from '../../../support/agents/linting.ts';

test.each([
  { why: 'commas', line: 'tools: Read, Grep', allowed: ['Read', 'Grep'], remarks: [] },
  {
    why: 'spaces instead of commas',
    line: 'tools: Read Grep Bash(git:*)',
    allowed: ['Read', 'Grep', 'Bash(git:*)'],
    remarks: ['4:1 warning spaced-tools'],
  },
  {
    why: 'spaces and commas, with a rule that has both',
    line: 'tools: Read Bash(git log:*, git show:*) mcp__db__query, Grep',
    allowed: ['Read', 'Bash(git log:*, git show:*)', 'mcp__db__query', 'Grep'],
    remarks: ['4:1 warning spaced-tools'],
  },
  {
    why: 'spaces in an item of a list',
    line: 'tools: [Read Grep, Glob]',
    allowed: ['Read', 'Grep', 'Glob'],
    remarks: ['4:1 warning spaced-tools'],
  },
  {
    why: 'a sentence, which allows nothing',
    line: 'tools: all but Bash',
    allowed: ['all but Bash'],
    remarks: ['4:8 warning unknown-tool'],
  },
  { why: 'nothing', line: 'tools:', allowed: [], remarks: ['4:1 warning empty-tools'] },
  { why: 'an empty text', line: 'tools: ""', allowed: [], remarks: [] },
  {
    why: 'a name in small letters',
    line: 'tools: read, web-search',
    allowed: ['read', 'web-search'],
    remarks: ['4:8 warning unknown-tool'],
  },
  { why: 'tools of a server', line: 'tools: mcp__db__query', allowed: ['mcp__db__query'], remarks: [] },
  {
    why: 'another key',
    line: 'allowed-tools: Read',
    allowed: ['Read'],
    remarks: ['4:1 warning no-restriction'],
  },
  {
    why: 'another key, in a form that is none',
    line: 'allowed-tools: 7',
    allowed: [],
    remarks: ['4:1 warning no-restriction'],
  },
  { why: 'a capital letter', line: 'Tools: Read', allowed: ['Read'], remarks: ['4:1 warning key-case'] },
])('tools given by $why', ({ line, allowed, remarks }) => {
  const found = lintFields(line);
  expect(found.remarks).toEqual(remarks);
  expect(found.definition?.tools.allowed).toEqual(allowed);
});

test.each([
  { why: 'commas', line: 'disallowedTools: Write, Bash(rm:*)', denied: ['Write', 'Bash(rm:*)'] },
  { why: 'spaces', line: 'disallowedTools: Write Bash(rm -rf:*)', denied: ['Write', 'Bash(rm -rf:*)'] },
  { why: 'small letters', line: 'disallowedTools: write, bash(rm:*)', denied: ['Write', 'Bash(rm:*)'] },
  { why: 'a map', line: 'tools: { bash: false, denied: [web_search] }', denied: ['WebSearch', 'Bash'] },
  { why: 'a name of a server', line: 'disallowedTools: mcp__db__write', denied: ['mcp__db__write'] },
])('tools denied by $why stay denied', ({ line, denied }) => {
  expect(lintFields(line).definition?.tools.denied).toEqual(denied);
});

test.each([
  { why: 'a number as name', head: 'name: 2024\ndescription: d', remarks: ['2:7 warning not-text'] },
  {
    why: 'no description, and a number in the next line',
    head: 'name: a\ntype: 7',
    remarks: ['2:1 warning missing-description'],
  },
  { why: 'a quoted number', head: 'name: "2024"\ndescription: d', remarks: [] },
  { why: 'true as description', head: 'name: a\ndescription: true', remarks: ['3:14 warning not-text'] },
  {
    why: 'a sign that begins a comment',
    head: 'name: a\ndescription: C # code',
    remarks: ['3:14 warning comment-value'],
  },
  { why: 'the same in quotes', head: 'name: a\ndescription: "C # code"', remarks: [] },
  {
    why: 'three dashes in a script',
    head: 'name: a\ndescription: d\nhooks:\n  pre: echo --- x\ntools: Read',
    remarks: ['5:13 warning fence-inside'],
  },
  {
    why: 'Windows line ends',
    head: 'name: a\r\ndescription: Use this: now\r',
    remarks: ['3:14 warning quoted-scalar'],
  },
])('Claude Code reads it otherwise: $why', ({ head, remarks }) => {
  const found = lint(`---\n${head}\n---\nBody.\n`);
  expect(found.remarks).toEqual(remarks);
  expect(found.definition).toBeDefined();
});

test.each([
  {
    why: 'a no-break space after the colon',
    head: 'name:\u00a0a\ndescription:\u00a0d',
    remarks: ['2:6 error odd-space'],
  },
  { why: 'a capital letter', head: 'Name: a\ndescription: d', remarks: ['2:1 error missing-name'] },
])('the name is not found: $why', ({ head, remarks }) => {
  expect(lint(`---\n${head}\n---\n`)).toEqual({ definition: undefined, remarks });
});
