import { existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { schemaText } from '#definitions/task-file/json-schema.ts';
import { refreshSchemaCopy, withSchemaComment } from '#integrations/editors/schema-comment.ts';
import { importToFile } from '#integrations/import/import-work.ts';
import { markdownSource } from '#integrations/import/sources.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

const PLAN = 'tasks: [{ id: a, run: b }]\n';
const COPY = '.raft-manager/task-file.schema.json';
const INSTALLED = 'node_modules/raft-manager/docs/reference/task-file.schema.json';

const comment = (location: string): string => `# yaml-language-server: $schema=${location}\n`;

function openProject(stateName = '.raft-manager') {
  const repository = new TestRepository('shop');
  const { top } = repository;
  const project = { state: join(top, stateName) };
  const save = (text: string, path = 'plan.yaml') => withSchemaComment(text, { file: join(top, path), project });
  return { repository, top, project, save, read: (path: string) => readFileSync(join(top, path), 'utf8') };
}

test('a plan points to a copy in the state directory, which git ignores', () => {
  const { read, repository, save } = openProject();
  expect(save(PLAN)).toBe(comment(`./${COPY}`) + PLAN);
  expect(save(PLAN, 'new/plans/a.yaml')).toBe(comment(`../../${COPY}`) + PLAN);
  expect(read(COPY)).toBe(schemaText());
  expect(repository.git('status', '--porcelain')).toBe('');
});

test('the package in the project is preferred, but not one outside the repository', () => {
  const { project, repository, save, top } = openProject();
  write(top, { [`web/${INSTALLED}`]: '{}' });
  expect(save(PLAN, 'web/plans/a.yaml')).toBe(comment(`../${INSTALLED}`) + PLAN);
  expect(existsSync(project.state)).toBe(false);
  write(repository.folder, { [INSTALLED]: '{}' });
  expect(save(PLAN)).toBe(comment(`./${COPY}`) + PLAN);
});

test.each([
  { why: 'our comment stays single', header: `# Mine\n\n${comment(`./${COPY}`)}` },
  { why: 'a URL stays', header: comment('https://example.com/task-file.schema.json') },
  { why: 'a malformed URL stays', header: comment('file:///%') },
  { why: 'a disabled schema stays', header: comment('none') },
  { why: 'the short form stays', header: '# $schema: ./mine.json\n' },
  { why: 'the key needs no comment', header: '$schema: ./mine.json\n' },
  { why: 'the path of a moved plan is replaced', header: comment(`../${COPY}`), expected: comment(`./${COPY}`) },
  {
    why: 'a comment in a value does not count',
    header: `goal: a\n${comment('none')}`,
    expected: `${comment(`./${COPY}`)}goal: a\n${comment('none')}`,
  },
])('$why', ({ header, expected = header }) => {
  expect(openProject().save(header + PLAN)).toBe(expected + PLAN);
});

test('a path with a space becomes a URL', () => {
  const { project, save } = openProject('my state');
  const saved = save(PLAN);
  expect(saved).toBe(comment(pathToFileURL(join(project.state, 'task-file.schema.json')).href) + PLAN);
  expect(save(saved)).toBe(saved);
});

test('without a usable state directory a plan has no comment', () => {
  const { save, top } = openProject('file/state');
  write(top, { file: '' });
  expect(save(PLAN)).toBe(PLAN);
  expect(withSchemaComment(PLAN, { file: join(top, 'plan.yaml'), project: undefined })).toBe(PLAN);
});

test('a missing or outdated copy is written for a file that points to it, and not through a link', () => {
  const { project, read, top } = openProject();
  write(top, { 'own.yaml': PLAN, 'plan.yaml': comment(`./${COPY}`) + PLAN });
  for (const name of ['own.yaml', 'missing.yaml']) refreshSchemaCopy(join(top, name), project);
  expect(existsSync(project.state)).toBe(false);
  const changes = [
    () => undefined,
    () => writeFileSync(join(top, COPY), schemaText().replace('task', 'work')),
    () => {
      rmSync(join(top, COPY));
      symlinkSync(join(top, 'own.yaml'), join(top, COPY));
    },
  ];
  for (const change of changes) {
    change();
    refreshSchemaCopy(join(top, 'plan.yaml'), project);
    expect([read(COPY), read('own.yaml')]).toEqual([schemaText(), PLAN]);
  }
});

test('an import adds the comment only to a file that it creates', async () => {
  const { project, read, top: cwd } = openProject();
  write(cwd, { 'list.md': '- [ ] T001 One\n', 'own.yaml': PLAN });
  const source = markdownSource({ cwd, file: 'list.md', areStoriesParallel: false, includesOptional: false });
  const importTo = (path: string, mode: 'dry-run' | 'preview' | 'write' = 'write') =>
    importToFile(source, { cwd, path, mode, defaults: {} }, project);
  const others = [
    await importTo('plan.yaml', 'dry-run'),
    await importTo('plan.yaml', 'preview'),
    await importTo('own.yaml'),
  ];
  expect(others.filter((result) => result.text.includes('$schema'))).toEqual([]);
  expect(existsSync(project.state)).toBe(false);
  const { text } = await importTo('plan.yaml');
  expect(text).toContain(`${comment(`./${COPY}`)}# Imported from`);
  await importTo('plan.yaml');
  expect(read('plan.yaml')).toBe(text);
  // With CR line ends the comment must not hide the tasks.
  write(cwd, { 'plan.yaml': text.replaceAll('\n', '\r') });
  expect(await importTo('plan.yaml')).toMatchObject({ text, plan: { added: [] } });
});
