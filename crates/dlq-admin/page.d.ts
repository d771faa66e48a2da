// The types that the comments in `page/*.js` name. Only `tsc` reads this file: see `package.json`.

import type { components, paths } from '../../target/page/openapi.js';
import type { join, sums } from './page/model.js';

type Schemas = components['schemas'];
type Method = 'get' | 'post' | 'delete';
type Operation = { parameters: { path?: unknown; query?: unknown }; responses: unknown };

/** The paths that have this method. */
type PathOf<M extends Method> = { [P in keyof paths]: paths[P][M] extends Operation ? P : never }[keyof paths];
type BodyOf<O> = [O] extends [{ requestBody: { content: { 'application/json': infer B } } }]
	? { body: B }
	: { body?: never };
/** `query` leaves out a parameter that is `null`. */
type Nullable<Q> = { [Name in keyof Q]: Q[Name] | null };
type OptionsOf<O> = [O] extends [Operation]
	? Pick<O['parameters'], 'path'> & { query?: Nullable<O['parameters']['query']> } & BodyOf<O> &
			Pick<CallOptions, 'within' | 'login'>
	: never;
type ContentOf<R> = R extends { content: infer C } ? C[keyof C] : undefined;
/** The bodies of all responses but the errors. */
type AnswerOf<O> = O extends { responses: infer R } ? ContentOf<R[Exclude<keyof R, 'default'>]> : never;

declare global {
	// The admin API, from `spec/openapi.yaml`.

	/** A function that calls the API. The path decides which options it takes, and what it returns. */
	type Call<M extends Method> = <P extends PathOf<M>>(
		path: P,
		...options: {} extends OptionsOf<paths[P][M]> ? [OptionsOf<paths[P][M]>?] : [OptionsOf<paths[P][M]>]
	) => Promise<AnswerOf<paths[P][M]>>;
	/** Like `Call`, for a response with one line of JSON for each record. */
	type StreamingCall = <P extends PathOf<'get'>>(
		path: P,
		options: OptionsOf<paths[P]['get']>,
		signal: AbortSignal,
		opened: (replica: string | null) => void,
		each: (records: AnswerOf<paths[P]['get']>[]) => void,
	) => Promise<void>;
	interface CallOptions {
		/** The values for the braces in the path. */
		path?: Record<string, string>;
		query?: QueryValues;
		body?: unknown;
		/** The timeout, in seconds. */
		within?: number;
		/** Whether the status 401 is an answer to this call, and not the end of the page session. */
		login?: boolean;
	}
	type QueryValues = Record<string, string | number | boolean | null | undefined>;

	type AlarmView = Schemas['AlarmView'];
	type BindingView = Schemas['BindingView'];
	type BridgeView = Schemas['BridgeView'];
	type ConditionView = Schemas['ConditionView'];
	type DeadLetterDetail = Schemas['DeadLetterDetail'];
	type DeadLetterGroupView = Schemas['DeadLetterGroupView'];
	type DeadLetterPage = Schemas['DeadLetterPage'];
	type DeadLetterView = Schemas['DeadLetterView'];
	type ExplainedBinding = Schemas['ExplainedBinding'];
	type IncidentView = Schemas['IncidentView'];
	type InjectResponse = Schemas['InjectResponse'];
	type JobView = Schemas['JobView'];
	type LoginResponse = Schemas['LoginResponse'];
	type MessagePage = Schemas['MessagePage'];
	type MessageQuery = Schemas['MessageQuery'];
	type MessageView = Schemas['MessageView'];
	type OriginalView = Schemas['OriginalView'];
	type PointView = Schemas['PointView'];
	type ProblemDetails = Schemas['Problem'];
	type RedriveRequest = Schemas['RedriveRequest'];
	type RedriveResult = Schemas['RedriveResult'];
	type ReplicaView = Schemas['ReplicaView'];
	type ResendRequest = Schemas['ResendRequest'];
	type RouteView = Schemas['RouteView'];
	type SessionView = Schemas['SessionView'];
	type StepView = Schemas['StepView'];
	type TapEvent = Schemas['TapEvent'];

	// Elements.

	type Child = Node | string | number | false | null | undefined | Child[];
	type Attributes = Record<string, string | number | boolean | null | undefined | ((event: Event) => unknown)>;
	/** The element that a selector finds. Only the name of a tag gives a narrower type. */
	type Found<S> = S extends keyof HTMLElementTagNameMap ? HTMLElementTagNameMap[S] : HTMLElement;

	// Views.

	interface View {
		root: HTMLElement;
		title: string;
		refresh?: (bridge: BridgeView, hasChanged: boolean) => void | Promise<void>;
		/** Called when the bridge has not answered. */
		outdated?: () => void;
	}
	/** The parameters in the address of a view. */
	type Wanted = Partial<Record<string, string>>;

	// The overview.

	type Model = ReturnType<typeof join>;
	type Route = Model['routes'][number];
	type Binding = Model['bindings'][number];
	type Sums = ReturnType<typeof sums>;
	/** The most severe condition of a part, if it has one. */
	type Worst = ConditionView | undefined;
	/** Shows these routes in the list of routes. */
	type SelectRoutes = (label: string, routes: string[]) => void;
	/** A row in the list of routes that is a button. */
	interface RouteListButton {
		name: string;
		text: string;
		click: () => void;
		expanded?: boolean;
		sums?: Sums;
	}
	/** The routes or bindings that share a box in the picture of the flow. */
	interface FlowGroup<Member> {
		key: string;
		members: Member[];
		condition: Worst;
		/** The number of groups that this one stands for. */
		others?: number;
		isStack?: boolean;
		isMixed?: boolean;
	}
	interface FlowBox extends FlowGroup<unknown> {
		title: string;
		routes: string[];
		rate: number | undefined;
		isSession?: boolean;
		queued?: number;
		steps?: string[];
	}
	/** `from` and `to` are the places of two boxes in their columns. */
	interface FlowLine {
		from: number;
		to: number;
		rate: number | undefined;
		condition: Worst;
	}

	// Dead letters.

	type LetterAction = 'redrive' | 'delete';
	/** A role that may not read payloads gets only the fields of a list. */
	type ShownLetter = DeadLetterView & Partial<DeadLetterDetail>;
	/** What the list of dead letters shows now. */
	interface LetterList {
		cursor?: DeadLetterPage['next'];
		/** The cursors of the newer pages. */
		before: DeadLetterPage['next'][];
		page?: DeadLetterPage;
		asked?: MessageQuery;
		/** "Delete all" and "Send all again" take no dead letter that is newer than this. */
		until?: string;
		/** The number of all dead letters of the bridge. */
		known?: number;
		/** Whether the bridge has refused the filter. */
		refused?: boolean;
		/** The box that selects all rows. */
		all?: HTMLInputElement;
	}
	/** What the dialogs have to know of a dead letter. The search for messages has this much too. */
	type LetterSummary = Pick<DeadLetterView, 'id' | 'topic' | 'original' | 'original_id'> &
		Pick<MessageView, 'route' | 'binding' | 'reason'>;
	/** The dead letters that a dialog is about: `ids`, or `filter` with `total`. */
	interface LetterSelection {
		ids?: string[];
		filter?: MessageQuery;
		total?: number;
		/** False if there may be more than `total`. */
		exact?: boolean;
		/** The dead letters, as far as they are known. */
		letters?: LetterSummary[];
	}
	/** Says `why` a dialog is the right one of redrive and resend, and opens the other one `instead`. */
	interface Choice<Result = Promise<boolean>> {
		why?: string;
		instead?: false | (() => Result);
	}
}
