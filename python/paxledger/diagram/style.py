"""The colours and the font of diagrams."""

from __future__ import annotations

# Okabe and Ito's colours, which all eyes tell apart; one for each conversation.
COLOURS = {
    "PreVote": "#4C9ED9",
    "PreVoteReply": "#4C9ED9",
    "Prepare": "#0072B2",
    "Promise": "#0072B2",
    "Accept": "#D55E00",
    "Accepted": "#D55E00",
    "Nack": "#B00040",
    "Forward": "#00785A",
    "ForwardReply": "#00785A",
    "ForwardCheck": "#00785A",
    "ForwardMissing": "#00785A",
    "ReadIndexRequest": "#8A4F7D",
    "ReadIndexReply": "#8A4F7D",
    "ReadProbe": "#8A4F7D",
    "ReadProbeAck": "#8A4F7D",
    "FetchBlocks": "#7A6A00",
    "Blocks": "#7A6A00",
    "FetchSnapshot": "#7A6A00",
    "SnapshotPiece": "#7A6A00",
    "UpkeepMessage": "#7A6A00",
    "TakeOver": "#56707A",
    "LinkProbe": "#56707A",
    "LinkProbeAck": "#56707A",
    "CheckpointWanted": "#4B4BA0",
    "CheckpointVote": "#4B4BA0",
    "Heartbeat": "#9AA0A6",
}
KINDS = tuple(COLOURS)
QUIET = "Heartbeat"  # the kind that is drawn only on request, thinly and without a label

INK = "#2B2B2B"
MUTED = "#56707A"
FAULT = "#B00040"
GOOD = "#00785A"
LEADS = "#F0C24B"
LEADS_INK = "#7A5B00"
FONT = 8.5  # points
