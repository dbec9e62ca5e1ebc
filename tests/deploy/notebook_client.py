"""Runs the code of its argument in a new kernel of JupyterLab, as a browser does."""

import json
import sys
import urllib.request

import websocket

link, code = sys.argv[1:]
base, token = link.split("/?")
direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))  # It ignores `http_proxy`.
with direct.open(f"{base}/api/kernels?{token}", data=b"{}", timeout=200) as reply:
    kernel = json.load(reply)["id"]
url = f"{base.replace('http', 'ws')}/api/kernels/{kernel}/channels?{token}"
channels = websocket.create_connection(url, timeout=200)
request = {
    "channel": "shell",
    "header": {"msg_id": "cell", "msg_type": "execute_request", "version": "5.3"},
    "parent_header": {},
    "metadata": {},
    "content": {"code": code, "silent": False},
}
channels.send(json.dumps(request))
for message in map(json.loads, channels):
    content = message["content"]
    if "traceback" in content:
        sys.exit("\n".join(content["traceback"]))
    print(content.get("text", ""), end="")
    if (
        message["parent_header"].get("msg_id") == "cell"
        and content.get("execution_state") == "idle"
    ):
        break
