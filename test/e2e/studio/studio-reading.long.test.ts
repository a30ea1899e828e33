/** Browser tests of how the studio describes a run, and where it keeps the keyboard focus. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skip, startStudio } from '../../support/servers/studio-process.ts';
import { openPage } from './open-page.ts';

test('a verdict is shown only above the branch to which it applies', { skip }, async (t) => {
  const page = await openPage(t, await startStudio(t, ['transport', '--mistake']));
  const notice = page.locator('.notice');
  const branches = page.locator('.branches li');
  const loseData = async (): Promise<void> => {
    await page.getByRole('button', { name: /"data".* is lost$/ }).click();
    await branches.nth(1).locator('[aria-current]').waitFor();
    await page.locator('.properties').getByText('asSent holds').waitFor();
  };
  await notice.getByText("'asSent' is violated").waitFor();
  await page.keyboard.press('ArrowLeft');
  await page.locator('.properties').getByText('asSent holds').waitFor();
  assert.match(await notice.textContent(), /is violated at step 5/, 'stepping back keeps the verdict');
  await loseData();
  assert.equal(await notice.textContent(), '');

  await branches.first().getByRole('button').first().click();
  await notice.getByText("'asSent' is violated").waitFor();
  await page.getByRole('button', { name: 'Find likely cause' }).click();
  await notice.getByText(/is the likely cause|No step up to/).waitFor();
  await page.keyboard.press('ArrowLeft');
  await loseData();
  assert.equal(await notice.textContent(), '');
});

test('repeated Enter steps through deliveries and timers, and never injects a fault', { skip }, async (t) => {
  const page = await openPage(t, await startStudio(t, ['paxos']));
  await page.locator('.choices button').first().waitFor();
  await page.keyboard.press('d');
  for (let steps = 1; steps <= 8; steps += 1) {
    await page.keyboard.press('Enter');
    await page.locator('.count', { hasText: `${steps} of ${steps}` }).waitFor();
    await page.locator('.choices :is(.deliver, .timer):focus').waitFor();
  }

  await page.getByRole('tab', { name: 'Messages' }).click();
  await page.locator('.map [data-message]').first().press('Enter');
  await page.locator('.count', { hasText: '9 of 9' }).waitFor();
  await page.locator('.map :focus').waitFor();
});

test('Enter pages through a lesson, whose text highlights node names', { skip }, async (t) => {
  const page = await openPage(t, `${await startStudio(t, [])}#lesson=two-phase-commit`);
  const onward = page.getByRole('link', { name: 'Next: introduce a bug' });
  const place = page.locator('.idea .quiet');
  const count = Number((await place.textContent()).replace('1 of ', ''));
  await page.getByRole('button', { name: 'Next', exact: true }).focus();
  for (let number = 2; number <= count; number += 1) {
    await page.keyboard.press('Enter');
    await place.getByText(`${number} of ${count}`).waitFor();
  }
  await onward.and(page.locator(':focus')).waitFor();
  await page.keyboard.press('Enter');

  const question = page.locator('p', { hasText: 'what does a do when a duplicate' });
  await question.waitFor();
  assert.deepEqual(await question.locator('var').allInnerTexts(), ['a', 'a']);
  assert.deepEqual(await page.locator('.stepper var').allInnerTexts(), ['a']);
  await page.locator('.options button').first().click();
  await page.getByRole('button', { name: 'Open the debugger at this step' }).click();
  await page.locator('.properties').waitFor();
  await page.keyboard.press('End');
  for (const pane of ['.properties', '.now .broken', '.drawing figcaption'])
    await page.locator(`${pane} var`, { hasText: /^a$/ }).first().waitFor();
});
