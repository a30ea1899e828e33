import { type Address, Process } from '../../kernel/index.ts';
import type { Suspicion } from '../detector.ts';

/** News of a later incarnation counts; within one incarnation the worse news does. */
export interface News {
  readonly state: 'alive' | 'suspect' | 'dead';
  readonly incarnation: number;
}

type Message = { readonly news: ReadonlyMap<Address, News> } & (
  | { readonly type: 'ping' }
  | { readonly type: 'ack'; readonly of: Address }
  /** Asks the receiver to ping the target on the sender's behalf. */
  | { readonly type: 'ping for me'; readonly target: Address }
);

type Timer =
  | 'round'
  | { readonly type: 'no answer'; readonly target: Address }
  | { readonly type: 'no answer to others'; readonly target: Address }
  | { readonly type: 'no denial'; readonly target: Address };

const ROUND_MS = 500;
const ANSWER_MS_MAX = 50;
const DENIAL_MS_MAX = 2_000;
const HELPERS = 2;
const WORSE: readonly News['state'][] = ['alive', 'suspect', 'dead'];

function isNewer(a: News, b: News): boolean {
  if (a.incarnation !== b.incarnation) return a.incarnation > b.incarnation;
  return WORSE.indexOf(a.state) > WORSE.indexOf(b.state);
}

/**
 * "SWIM: Scalable Weakly-consistent Infection-style Process Group Membership Protocol" (Das, Gupta and Motivala, 2002): each
 * round every member pings one other, whatever their number. If no answer comes, it has others ping it; if none comes to
 * them, it suspects it, and who hears that he is suspected denies it. News travels with the pings.
 */
export class Member extends Process<Message, Timer, never, Suspicion> {
  /** Holds what is known of each, itself included. @internal */
  news: Map<Address, News>;
  /** These asked for a ping of each. @internal */
  asked: Map<Address, readonly Address[]> = new Map();
  /** @internal */
  readonly others: readonly Address[];
  /** @internal */
  incarnation: number;

  constructor(others: readonly Address[], life: number) {
    super();
    this.others = others;
    this.incarnation = life;
    this.news = new Map(others.map((other) => [other, { state: 'alive', incarnation: 0 }]));
  }

  override onStart(): void {
    this.news.set(this.self, { state: 'alive', incarnation: this.incarnation });
    this.setTimer('round', ROUND_MS);
  }

  override onMessage(from: Address, message: Message): void {
    for (const [member, news] of message.news) this.learn(member, news);
    if (message.type === 'ping') this.tell(from, { type: 'ack', of: this.self });
    if (message.type === 'ping for me') {
      this.asked.set(message.target, [...(this.asked.get(message.target) ?? []), from]);
      this.tell(message.target, { type: 'ping' });
    }
    if (message.type === 'ack') {
      this.cancelTimer({ type: 'no answer', target: message.of });
      this.cancelTimer({ type: 'no answer to others', target: message.of });
      for (const each of this.asked.get(message.of) ?? []) this.tell(each, message);
      this.asked.delete(message.of);
    }
  }

  override onTimer(timer: Timer): void {
    if (timer === 'round') {
      this.ping(this.choose(this.others));
      this.setTimer('round', ROUND_MS);
    } else if (timer.type === 'no answer') this.askOthers(timer.target);
    else if (timer.type === 'no answer to others') this.learn(timer.target, this.about(timer.target, 'suspect'));
    else this.learn(timer.target, this.about(timer.target, 'dead'));
  }

  protected ping(target: Address): void {
    this.tell(target, { type: 'ping' });
    this.setTimer({ type: 'no answer', target }, ANSWER_MS_MAX);
  }

  protected askOthers(target: Address): void {
    const helpers = this.others.filter((other) => other !== target).slice(0, HELPERS);
    for (const each of helpers) this.tell(each, { type: 'ping for me', target });
    this.setTimer({ type: 'no answer to others', target }, 4 * ANSWER_MS_MAX);
  }

  protected learn(member: Address, news: News): void {
    const known = this.news.get(member);
    if (known !== undefined && !isNewer(news, known)) return;
    if (member === this.self) {
      this.incarnation = news.incarnation + 1;
      this.news.set(member, { state: 'alive', incarnation: this.incarnation });
      return;
    }
    this.news.set(member, news);
    if (news.state !== 'alive') this.output({ type: news.state === 'suspect' ? 'suspects' : 'gives up', who: member });
    if (news.state === 'suspect') this.setTimer({ type: 'no denial', target: member }, DENIAL_MS_MAX);
    else this.cancelTimer({ type: 'no denial', target: member });
  }

  protected about(member: Address, state: News['state']): News {
    return { state, incarnation: this.news.get(member)?.incarnation ?? 0 };
  }

  private tell(to: Address, message: DistributiveOmit<Message, 'news'>): void {
    this.send(to, { ...message, news: new Map(this.news) });
  }
}

type DistributiveOmit<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never;
