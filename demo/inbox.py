"""Stands in for a mail server and for the receiver of a webhook. Prints their two ports, then whatever comes."""

import email
import email.policy
import http.server
import socketserver
import threading


class Mail(socketserver.StreamRequestHandler):
    """As little of RFC 5321 as takes a mail."""

    def handle(self):
        self.wfile.write(b"220 demo\r\n")
        for line in self.rfile:
            if line.startswith(b"DATA"):
                self.wfile.write(b"354 go on\r\n")
                mail = email.message_from_bytes(b"".join(iter(self.rfile.readline, b".\r\n")), policy=email.policy.default)
                print(f"mail to {mail['To']}: {mail['Subject']}\n{mail.get_body('plain').get_content().strip()}\n", flush=True)
            self.wfile.write(b"221 bye\r\n" if line.startswith(b"QUIT") else b"250 ok\r\n")


class Webhook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        print(f"POST {self.path} {self.rfile.read(int(self.headers['Content-Length'])).decode()}\n", flush=True)
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


mail, webhook = (socketserver.TCPServer(("127.0.0.1", 0), handler) for handler in (Mail, Webhook))
print(mail.server_address[1], webhook.server_address[1], flush=True)
threading.Thread(target=mail.serve_forever, daemon=True).start()
webhook.serve_forever()
