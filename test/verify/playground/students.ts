// Logs in the styles of students of a Raft course. A language model wrote them; none is of a real student.

/** Runs that break nothing. */
export const SOUND: Readonly<Record<string, string>> = {
  'followers that name their leader': `Test (3A): initial election ...
2024/03/01 10:00:00 Server 0 starts election for term 1
2024/03/01 10:00:00 Server 1 voted for 0 in term 1
2024/03/01 10:00:00 Server 0 got vote from 1 in term 1
2024/03/01 10:00:00 Server 0 becomes leader in term 1
2024/03/01 10:00:00 Server 1 received heartbeat from leader 0 in term 1
2024/03/01 10:00:00 Server 2 recognizes 0 as leader for term 1
2024/03/01 10:00:00 Server 2 is not the leader, term 1
2024/03/01 10:00:00 Server 1: current leader is 0, term 1
2024/03/01 10:00:00 Server 1 replies to leader in term 1
  ... Passed --   3.0  3   54   14000    0`,
  'a candidate that loses': `[Node 0][Term 1][Candidate] trying to become leader
[Node 1][Term 1][Candidate] trying to become leader
[Node 2][Term 1][Follower] grant vote to 0
[Node 2][Term 1][Follower] did not vote for 1, already voted for 0
[Node 0][Term 1][Leader] won
[Node 1][Term 1][Candidate] failed to become leader
[Node 1][Term 1][Follower] Candidate -> Follower`,
  'a leader that steps down': `000100 LEAD S0 Achieved Majority for T1 (2), converting to Leader
000900 TIMR S1 Not Leader, checking election timeout
000901 TERM S1 Converting to Candidate, calling election T:2
000903 VOTE S2 Granting Vote to S1 at T2
000905 LEAD S1 Achieved Majority for T2 (2), converting to Leader
001200 TERM S0 Leader sees higher term T2, stepping down
001201 TERM S0 Term is higher, updating (2 > 1)
001202 TIMR S2 Leader is alive at T2, resetting timer`,
  'states and arguments in braces': `{Node 0} changes state from Candidate to Leader in term 1
{Node 1}'s state is {state Follower,term 1,commitIndex 0,lastApplied 0,firstLog {0 0 <nil>},lastLog {1 1 100}} before processing AppendEntriesRequest {Term:1 LeaderId:0 PrevLogIndex:0 PrevLogTerm:0 LeaderCommit:1 Entries:[{1 1 100}]}
{Node 1} changes state from Candidate to Leader in term 2
{Node 0} finds a new leader {Node 1} with term 2 and steps down in term 1
{Node 0} changes state from Leader to Follower in term 2`,
  'entries with the command first': `[0] term 1 state Leader log [{<nil> 0} {101 1}] commitIndex 0
[1] term 1 state Follower log [{<nil> 0} {101 1}] commitIndex 0
[0] term 1 state Leader log [{<nil> 0} {101 1} {7 1}] commitIndex 1
[1] term 2 state Leader log [{<nil> 0} {101 1} {7 2}] commitIndex 1`,
  'entries with the index first': `[0] term 1 state Leader log [{0 0 <nil>} {1 1 101}] commitIndex 0
[1] term 1 state Follower log [{0 0 <nil>} {1 1 101}] commitIndex 0
[0] term 1 state Leader log [{0 0 <nil>} {1 1 101} {2 1 102}] commitIndex 1
[1] term 2 state Leader log [{0 0 <nil>} {1 1 101} {2 2 103}] commitIndex 1`,
  'parts of a log on their way': `S0 T1 became leader, log=[{0 <nil>}]
S0 T1 Start, log=[{0 <nil>} {1 101} {1 102}]
S0 T1 sending log [{1 102}] to S1
S1 T1 received log [{1 102}] from S0
S0 T1 append log [{1 103}]`,
  'a log that only leaders print': `peer 0 term 1 became leader, log: [{Term:0 Command:<nil>}]
peer 0 term 1 log: [{Term:0 Command:<nil>} {Term:1 Command:5}]
peer 0 term 1 commitIndex: 1
peer 1 term 2 became leader
peer 1 term 2 log: [{Term:0 Command:<nil>} {Term:1 Command:5} {Term:2 Command:6}]`,
  'the answers of GetState': `raft 0 GetState term=1 isLeader=true
raft 1 GetState term=1 isLeader=false
raft 2 GetState term=1 leader=false
raft 2 term=1 leader=0
raft 1 term 1 is leader: false
raft 1 term 1 is leader? false`,
  'candidates that only hope': `Server 0 wants to be leader in term 1
Server 1 needs 2 votes to become leader in term 1
Server 2 became leader in term 1
Server 1 failed to become leader in term 1
Server 0 learns that server 2 is leader in term 1
Server 1 term 1: leader timeout`,
  'a log that is printed at the start only': `S0 T0 started, log=[{0 <nil>}]
S1 T0 started, log=[{0 <nil>}]
S0 T1 became leader
S0 T1 Start, log=[{0 <nil>} {1 101}]
S0 T1 commitIndex=1
S1 T1 commitIndex=1
S1 T2 became leader`,
};

const GOOD_START = `[0] term 1 state Leader log [{0 <nil>} {1 101}] commitIndex 0
[1] term 1 state Follower log [{0 <nil>} {1 101}] commitIndex 0
[0] term 1 state Leader log [{0 <nil>} {1 101}] commitIndex 1
`;

/** Runs whose last line breaks a property. */
export const FAULTY: Readonly<Record<string, string>> = {
  'a second winner': `${GOOD_START}[2] won the election for term 1`,
  'a second leader that shouts': `${GOOD_START}[2] term 1 I AM THE LEADER NOW!!!`,
  'a second leader in Chinese': `${GOOD_START}[2] term 1 成为leader`,
  'a second leader in a function name': `${GOOD_START}[2] becomeLeader() term 1`,
  'a lost entry': `${GOOD_START}[2] term 2 state Leader log [{0 <nil>}] commitIndex 0`,
};

/** Runs with a fault that the page may miss, but must not call sound. */
export const DOUBTFUL: Readonly<Record<string, string>> = {
  'a role as a number': `${GOOD_START}[2] term 1 state 2 log [{0 <nil>} {1 101}] commitIndex 0`,
  'an apply error': `${GOOD_START}2024/03/01 10:00:00 apply error: commit index=1 server=2 102 != server=0 101\nexit status 1`,
  'a panic': `${GOOD_START}panic: runtime error: index out of range [2] with length 2`,
  'a leader without a name': `${GOOD_START}rf#two became leader in term 1`,
  'a second vote': `${GOOD_START}[1] term 2 voted for 0\n[1] term 2 voted for 2`,
  'a log of pointers': `${GOOD_START}[1] term 2 state Leader log [0xc000010000] commitIndex 0`,
  'a follower that drops a committed entry': `${GOOD_START}[1] term 1 commitIndex 1\n[1] term 1 state Follower log [{0 <nil>}] commitIndex 1`,
  'a second leader that only sends': `${GOOD_START}Leader 2 sends heartbeats in term 1`,
  'two commands at one index': `me=0 currentTerm=1 state=Leader log=[{Command:<nil> Term:0} {Command:5 Term:1}] commitIndex=1
me=1 currentTerm=1 state=Follower log=[{Command:<nil> Term:0} {Command:6 Term:1}] commitIndex=1`,
  'a second leader by GetState': `${GOOD_START}raft 2 term=1 isLeader=true`,
  'a second leader in plain words': `${GOOD_START}Server 2 is the leader for term 1`,
};
