import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readAnswer } from '#integrations/gitlab/answer.ts';
import { creationOptions } from '#integrations/gitlab/options.ts';
import { bodyOf, type Work } from '#integrations/pull-request/description.ts';
import { mergedTask, taskSaying } from '../../../support/domain/evidence.ts';

/** The title and the description as `Gitlab::PushOptions` and `PushOptionsHandlerService` read them. */
function received(work: Work): { readonly title: string; readonly description: string } {
  const options = creationOptions(work, 'main');
  expect(options.map((option) => option.split('=')[0]?.slice('merge_request.'.length))).toEqual([
    'target',
    'title',
    'description',
    'create',
  ]);
  for (const option of options) {
    expect(option).not.toMatch(/[\p{Cc}\u2028\u2029]/u);
    expect(Buffer.byteLength(option)).toBeLessThanOrEqual(65_516);
  }
  const [, title = '', description = ''] = options.map((option) => option.slice(option.indexOf('=') + 1).trim());
  return { title, description: description.replaceAll('\\n', '\n') };
}

/** GitLab's extractor deletes carriage returns, and takes a line that starts with a slash. Code is not spared here. */
const quickActions = (text: string): readonly string[] =>
  text
    .replaceAll('\r', '')
    .split('\n')
    .filter((line) => /^\s*\//.test(line));

/** Mentions, references, template variables, and what may follow "closes" in the default closing pattern. */
const ACTIVE = /@\w|[#!$&]\d|[%~][\w"]|%\{|[A-Z][A-Z\d_]+-\d|\[(?:issue|work_item|epic):\d|https?:\/\//;

const PIECES = [
  ...['/merge', '/close', '/', '\\n', '\\', 'n', '\n', '\r', '\r\n', '\u2028', '\u0085', '\v', '\0', ' ', '`', '```'],
  ...['@', 'all', '#', '!', '%', '~', '&', '$', '1', 'Closes ', 'GL-', 'A_B-', '[work_item:', 'https:', '//', '\u200B'],
  ...["' 'merge_request.auto_merge", '=', '>>>', '{first_commit}', 'é'],
];

function workSaying(text: string): Work {
  const goal = { title: text, status: 'met', criteria: [], assumptions: [text], defects: [], concerns: [], rounds: [] };
  const baseCommits = [{ id: 'a'.repeat(40), subject: text }];
  return { baseCommits, goal: goal as never, tasks: [taskSaying(text)], verify: [text] };
}

test("users' text adds no line, quick action, mention, reference or option", async () => {
  const texts = fc.array(fc.constantFrom(...PIECES), { maxLength: 8 }).map((pieces) => pieces.join(''));
  await fc.assert(
    fc.property(texts, (text) => {
      const work = workSaying(text);
      const { description, title } = received(work);
      expect(quickActions(description)).toEqual([]);
      expect(`${title}\n${description.replace(/\\(?=[^\w\s])|\\(?=_)/g, '')}`).not.toMatch(ACTIVE);
      expect(description.replaceAll('\u200B', '')).toBe(bodyOf(work, 'acme/app').replaceAll('\u200B', ''));
    }),
    {
      numRuns: 200,
      examples: [
        ['/merge'],
        ['a\\n/merge'],
        ['%{all_commits}'],
        ['fixes A_B-1, GL-2, [work_item:3], https://x.test/a/-/work_items/4'],
      ],
    },
  );
});

test('an issue that was imported from GitHub does not close the one with its number on GitLab', () => {
  const tasks = [mergedTask('pack', {}, { source: 'acme/app#12' })];
  expect(received({ tasks, verify: [] }).description).not.toContain('#12');
});

test.each([
  { why: 'one byte for each character', text: 'x'.repeat(400) },
  { why: 'three bytes for each character', text: '語'.repeat(400) },
  { why: 'escapes that lengthen the text', text: '\\n!1'.repeat(100) },
])('a long description with $why fits one option, and keeps its end', ({ text }) => {
  const tasks = Array.from({ length: 200 }, (_, at) => taskSaying(text, `t${at}`));
  expect(received({ tasks, verify: [] }).description).toMatch(/… and \d+ more.*<!-- raft-manager -->$/s);
});

const URL = 'https://gitlab.example.test/a/b/-/merge_requests/7';
const view = (address: string, branch = 'b'): string =>
  `remote: View merge request for ${branch}:        \nremote:   ${address}        \n`;

test.each([
  { why: 'a request', output: view(URL), url: URL },
  {
    why: 'a port and an old route',
    output: view('http://h:8080/a/merge_requests/7'),
    url: 'http://h:8080/a/merge_requests/7',
  },
  { why: 'terminal sequences', output: view(`\x1b[31m${URL}\x1b[0m`), url: URL },
  { why: 'another branch', output: view(URL, 'c') },
  { why: 'the sentence in a centred message', output: view(URL).replace('View', '    View') },
  { why: 'a script', output: view('javascript://x/%0aalert(1)//merge_requests/7') },
  { why: 'credentials', output: view('https://ann:secret@h/a/merge_requests/7') },
  { why: 'markup', output: view('https://h/"><b>/merge_requests/7') },
  { why: 'another page', output: view('https://h/a/-/merge_requests/new') },
  { why: 'more than a line of the log', output: view(`https://h/${'a'.repeat(500)}/merge_requests/7`) },
])('the address in an answer with $why', ({ output, url }) => {
  expect(readAnswer(output, 'b').url).toBe(url);
});
