import { expect, test } from 'vitest';
import { skillTemplate } from '#work/executors/agent-cli/claude-code/skill-arguments.ts';

test.each(['\n', '\r\n'])('reads a list of argument names with the line end %j', (end) => {
  const frontmatter = ['arguments:', '  - plant # first', '', '  - bed', 'name: dig'].join(end);
  const template = skillTemplate({ frontmatter, text: '$bed $plant $dig $first' });
  expect(template.flatMap(({ argument }) => argument ?? [])).toEqual([1, 0]);
});
